// Makes the two chains of the benchmark: a fixture as a dump, and a live network that is 50 ms away.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { encodeDeployData, encodeFunctionData, toHex } from 'viem';
import { Token } from '../../clients/lib/contracts.mjs';
import { accounts, rpc } from '../../clients/lib/nodes.mjs';
import { serve } from '../../clients/lib/serve.mjs';

const DELAY_MS = 50;
const owner = accounts[0].address;
const address = (number) => toHex(number, { size: 20 });
const word = (number) => toHex(number, { size: 32 });

/** Deploys 20 tokens and sends 200 transfers on anvil, whose dump both programs load. */
export async function fixture(folder) {
  const node = await serve('anvil');
  const [url] = node.urls;
  const send = async (request) => {
    const hash = await rpc(url, 'eth_sendTransaction', [{ from: owner, ...request }]);
    for (;;) {
      const receipt = await rpc(url, 'eth_getTransactionReceipt', [hash]);
      if (receipt) return receipt;
    }
  };
  const tokens = [];
  while (tokens.length < 20) tokens.push((await send({ data: encodeDeployData({ ...Token, args: [10n ** 24n] }) })).contractAddress);
  for (let index = 0; index < 200; index += 1) {
    const data = encodeFunctionData({ abi: Token.abi, functionName: 'transfer', args: [address(0x1000 + index), 1n] });
    await send({ to: tokens[index % 20], data });
  }
  const file = join(folder, 'fixture.json');
  writeFileSync(file, gunzipSync(Buffer.from((await rpc(url, 'anvil_dumpState')).slice(2), 'hex')));
  await node.stop();
  return { options: { loadState: file }, test: { owner, token: tokens[0] } };
}

/** Runs the contract in slot 255 with its own storage. */
const PROXY = '0x5f5f5f5f60ff545af400';
/** Reads slots 0 to 7, counts the call in slot 128, and calls the contract in slot 100. */
const POOL = `0x${[0, 1, 2, 3, 4, 5, 6, 7].map((slot) => `600${slot}5450`).join('')}6080546001016080555f5f5f5f5f6064545af100`;

/** Starts a network with a swap over six proxies (66 slots in 12 contracts), behind a delay. */
export async function network() {
  const node = await serve('one', { chainId: 777 });
  const [url] = node.urls;
  const router = 0xd000;
  for (let proxy = router; proxy < router + 12; proxy += 2) {
    await rpc(url, 'anvil_setCode', [address(proxy), PROXY]);
    await rpc(url, 'anvil_setCode', [address(proxy + 1), POOL]);
    const slots = [...Array(8).keys()].map((slot) => [slot, proxy + slot]);
    for (const [slot, value] of [...slots, [100, proxy + 2], [255, proxy + 1]]) {
      await rpc(url, 'anvil_setStorageAt', [address(proxy), toHex(slot), word(value)]);
    }
  }
  await rpc(url, 'evm_mine');
  let requests = 0;
  const far = createServer(async (request, response) => {
    requests += 1;
    const [body] = await Promise.all([buffer(request), sleep(DELAY_MS)]);
    const answer = await fetch(url, { method: 'POST', body });
    response.writeHead(answer.status, { 'content-type': 'application/json' }).end(await answer.text());
  });
  await once(far.listen(0, '127.0.0.1'), 'listening');
  const stop = () => (far.close().closeAllConnections(), node.stop());
  const options = { forkUrl: `http://127.0.0.1:${far.address().port}`, forkBlockNumber: 1, noRateLimit: true };
  return { options, test: { owner, router: address(router) }, requests: () => requests, stop };
}
