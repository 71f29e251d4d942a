// Calls a server with the headers of a page, a proxy or a token.

import { once } from 'node:events';
import http from 'node:http';
import { createRequire } from 'node:module';
import { json } from 'node:stream/consumers';

export const WebSocket = createRequire(new URL('../../clients/', import.meta.url))('ws');

/** Returns the outcomes over HTTP and over a socket: `ok`, an error's code, or a refusal's status. */
export async function callsAs(port, given, method, ...params) {
  const headers = { ...(given.origin && { 'user-agent': 'Mozilla/5.0' }), ...given };
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
  const outcomeOf = ({ error }) => error?.code ?? 'ok';

  const request = http.request({ host: '127.0.0.1', port, method: 'POST', headers });
  const [response] = await once(request.end(body), 'response');
  const overHttp =
    response.statusCode === 200 ? outcomeOf(await json(response)) : response.resume().statusCode;

  const socket = new WebSocket(`ws://127.0.0.1:${port}`, { headers });
  const overSocket = await new Promise((resolve, reject) => {
    socket.on('open', () => socket.send(body)).on('error', reject);
    socket.on('message', (text) => resolve(outcomeOf(JSON.parse(text))));
    socket.on('unexpected-response', (_, refusal) => resolve(refusal.statusCode));
  });
  socket.terminate();
  return [overHttp, overSocket];
}
