// `praline browser` from npm: the node for tabs is in the program, unless PRALINE_TAB names it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePort, shim, start } from './project.mjs';

test('the installed program serves the node for tabs', async () => {
  const [port, relay] = [await freePort(), await freePort()];
  const program = start(shim, ['browser', '--port', `${port}`, '--relay-port', `${relay}`]);
  const [, url] = await program.until(/(http:\/\/localhost:\d+\/)#2/);
  const [, folder] = /src="(page\/\w+\/tab\/)boot\.js"/.exec(await (await fetch(url)).text());
  const response = await fetch(new URL(`${folder}praline_bg.wasm`, url));
  assert.equal(response.headers.get('content-type'), 'application/wasm');
  await WebAssembly.compile(await response.arrayBuffer());
  program.child.kill('SIGTERM');
  assert.equal((await program.ended).code, 0);
});
