// The command `praline` from npm: arguments, signals, exit codes, and nothing left behind.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort, isListening, project, rpc, shim, silence, start } from './project.mjs';

async function startNode(...args) {
  const port = await freePort();
  const program = start(shim, ['--nodes', '1', '--port', `${port}`, '--ephemeral', ...args]);
  await program.until(/^Listening on 127\.0\.0\.1:(\d+)/);
  return { ...program, port };
}

test('arguments go to the program, its exit codes come back', async () => {
  const version = start(shim, ['--version']);
  assert.match(await version.line(), /^praline \d+\.\d+\.\d+/);
  assert.equal((await version.ended).code, 0);
  const wrong = await start(shim, ['--no-such-flag']).ended;
  assert.equal(wrong.code, 2);
  assert.match(wrong.errors, /no-such-flag/);
  const { child, port, ended } = await startNode();
  const second = await start(shim, ['--nodes', '1', '--port', `${port}`, '--ephemeral']).ended;
  assert.equal(second.code, 1);
  assert.match(second.errors, /already in use/i);
  child.kill('SIGTERM');
  await ended;
});

for (const [signal, code] of [
  ['SIGINT', 0],
  ['SIGTERM', 0],
  ['SIGHUP', 0],
]) {
  test(`${signal} is handed on: exit code ${code}`, async () => {
    const { child, port, ended } = await startNode();
    assert.equal(await rpc(`http://127.0.0.1:${port}`, 'eth_chainId'), '0x7a69');
    child.kill(signal);
    assert.deepEqual([(await ended).code, await isListening(port)], [code, false]);
  });
}

test('a SIGKILL of the command ends the node', async () => {
  const { child, port } = await startNode();
  child.kill('SIGKILL');
  await silence(port);
});

test('a SIGKILL also ends the other commands that serve a port', async (t) => {
  const node = await startNode();
  t.after(() => {
    node.child.kill('SIGTERM');
    return node.ended;
  });
  const url = `http://127.0.0.1:${node.port}`;
  const backup = join(project, 'served.backup');
  assert.equal((await start(shim, ['backup', backup, '--url', url]).ended).code, 0);

  for (const words of [
    ['gateway', url, '--port'],
    ['browser', '--relay-port', `${await freePort()}`, '--port'],
    ['replay', backup, '--serve'],
  ]) {
    const port = await freePort();
    const program = start(shim, [...words, `${port}`]);
    t.after(() => program.child.kill('SIGKILL'));
    await program.until(/^Listening on|^Open each address/);
    assert.ok(await isListening(port));
    program.child.kill('SIGKILL');
    await silence(port);
  }
});

test('the build of the packages names the whole command', async () => {
  const script = fileURLToPath(new URL('../../scripts/npm/build.mjs', import.meta.url));
  const { code, errors } = await start(process.execPath, [script]).ended;
  assert.equal(code, 2);
  assert.match(errors, /build\.mjs packages \w+-\w+=target\/release\/praline && npm i \.\/packages\/praline-node-\*\.tgz/);
});

test('`--detach` returns when the node answers, and the node stays', async () => {
  const port = await freePort();
  const env = { ...process.env, XDG_STATE_HOME: join(project, 'state') };
  const detached = start(shim, ['--nodes', '1', '--port', `${port}`, '--ephemeral', '--detach'], { env });
  const name = await detached.line();
  assert.equal((await detached.ended).code, 0);
  assert.equal(await rpc(`http://127.0.0.1:${port}`, 'eth_chainId'), '0x7a69');
  assert.equal((await start(shim, ['instances', 'stop', name], { env }).ended).code, 0);
  await silence(port);
});
