// Forks a real geth that then prunes the state of the fork's block.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { accounts, receiptOf, refused, rpc } from '../lib/nodes.mjs';
import { freePorts, praline, start, startGeth } from '../lib/serve.mjs';

const programs = [];
const stranger = `0x${'ab'.repeat(20)}`;
let geth, fork, receipt;

async function startPraline(...flags) {
  const port = await freePorts(1);
  programs.push(start(praline, ['--nodes=1', '--ephemeral', `--port=${port}`, ...flags]));
  await programs.at(-1).until(/Listening on /g);
  return `http://127.0.0.1:${port}`;
}

before(async () => {
  programs.push(startGeth(['-pruned']));
  await programs[0].until(/http:.*\n/g);
  [geth] = programs[0].output.match(/http:.*/);
  // geth has no keys, so a Praline signs a creation that emits one log.
  const creation = { from: accounts[0].address, data: '0x5f5fa0' };
  const { raw } = await rpc(await startPraline(), 'eth_signTransaction', [creation]);
  receipt = await receiptOf(geth, await rpc(geth, 'eth_sendRawTransaction', [raw]));
  fork = await startPraline('--fork-url', geth, '--no-storage-caching', '--fork-retry-backoff=1');
  await rpc(geth, 'dev_mine', [140]);
});

after(() => Promise.all(programs.map((program) => program.stop())));

test('geth refuses old states with the words that our mock of it uses', async () => {
  const block = receipt.blockNumber;
  const balance = rpc(geth, 'eth_getBalance', [stranger, block]);
  await refused(balance, -32000, /^state not available: historical state 0x\w+$/);
  const trace = rpc(geth, 'debug_traceBlockByNumber', [block]);
  await refused(trace, -32000, /state not available: historical state 0x\w+$/);
});

test('the fork still serves logs and receipts', async () => {
  assert.equal(receipt.logs.length, 1);
  assert.deepEqual(await rpc(fork, 'eth_getLogs', [{ fromBlock: '0x0' }]), receipt.logs);
  assert.deepEqual(await receiptOf(fork, receipt.transactionHash), receipt);
});

test('a read of a pruned state advises a refresh, which helps', async () => {
  await assert.rejects(rpc(fork, 'eth_getBalance', [stranger]), /praline fork refresh/);
  await rpc(fork, 'anvil_reset', [{ forking: {}, keepChanges: true }]);
  assert.equal(await rpc(fork, 'eth_getBalance', [stranger]), '0x0');
});
