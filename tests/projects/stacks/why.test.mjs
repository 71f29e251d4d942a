// The values of a failed check in all views, their writers on all kinds of chains, and the rows of
// the call tree around a failure. coverage/checks.test.mjs verifies the values themselves.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { id as hashOf, toBeHex } from 'ethers';
import { freePorts, praline, start } from '../../clients/lib/serve.mjs';
import { compile, publicationOf } from '../coverage/build.mjs';
import { clientOf, startNode, temporary } from '../node.mjs';
import { deployCoop, lineOf } from './why/coop.mjs';

const word = (value) => toBeHex(value, 32);
const serve = (t, ...flags) =>
  startNode(t, ['--nodes', '1', '--no-artifacts', ...flags], { cwd: temporary(t) });
const lastValue = async ({ call }, ...params) =>
  (await call('debug_stackTrace', ...params)).check.values.at(-1);
const noteOf = async (...params) => (await lastValue(...params)).note;

async function coopOn(t, ...flags) {
  const node = await serve(t, ...flags);
  return { node, ...(await deployCoop(node.call)) };
}

test('all views give the same explanation, and the error of the client has none', async (t) => {
  const { node, request, send } = await coopOn(t);
  const joined = await send('join', 3);
  await send('visit', 3);
  const hash = await send('leave', 3);
  const { timestamp } = await node.call('eth_getBlockByNumber', 'latest', false);
  const years = Math.round((4e9 - timestamp) / (365.25 * 86_400));
  const text = `    require(block.timestamp >= m.unlocksAt, "locked");
      block.timestamp       ${Number(timestamp)}
      members[3].unlocksAt  4000000000 (in ${years} years), written by Coop.join in block 2`;
  const trace = await node.call('debug_stackTrace', hash);
  assert.equal(trace.check.text, text);
  assert.equal(trace.check.values[1].writer.transactionHash, joined);
  assert.doesNotMatch(trace.text, /unlocksAt/);
  assert.equal(
    (await node.call('debug_stackTrace', hash, null, { check: false })).check,
    undefined,
  );
  await assert.rejects(node.call('eth_call', request('leave', 3)), {
    message: 'execution reverted: locked',
  });
  await node.program.until(/unlocksAt {2}4000000000 .+, written by Coop.join in block 2\n +Debug/g, 2);
  const [{ id }] = await node.call('cluster_failedCalls');
  for (const subject of [hash, id]) {
    const tree = await node.call('debug_callTree', subject, null, { width: 200 });
    const { stdout } = await promisify(execFile)(praline, ['trace', subject, '--url', node.url]);
    for (const shown of [tree.text, stdout]) assert.equal(shown.split(text).length, 2, shown);
    assert.equal(
      tree.rows[0].reads[0].text,
      'members[3].unlocksAt: 4000000000, members[3].visits: 1',
    );
  }
  assert.equal(
    (await node.call('debug_callTree', joined)).rows[1].text,
    'write members[3].unlocksAt: 0 → 4000000000',
  );
});

test('cheats, reverts, overrides and shared blocks produce no wrong writer', async (t) => {
  const { node, to, request, send } = await coopOn(t);
  const pay = request('pay');
  assert.equal(await noteOf(node, pay), 'never set');
  await send('setFee', 5);
  await send('setFee', 5);
  const snapshot = await node.call('evm_snapshot');
  await node.call('anvil_setStorageAt', to, '0x0', word(6));
  await send('visit', 1);
  await node.call('anvil_mine', 10_000_000);
  assert.equal(await noteOf(node, pay), 'set by a cheat or a loaded state after block 3');
  assert.equal(await noteOf(node, pay, '0x2'), 'written by Coop.setFee in block 2');
  await assert.rejects(node.call('eth_call', pay));
  await node.call('evm_revert', snapshot);
  assert.equal(await noteOf(node, pay), 'written by Coop.setFee in block 2');
  const inTree = async (...params) =>
    (await node.call('debug_callTree', ...params)).stackTrace.check.values.at(-1);
  assert.equal((await inTree((await node.call('cluster_failedCalls'))[0].id)).writer.kind, 'cheat');
  const stateOverrides = { [to]: { stateDiff: { [word(0)]: word(5) } } };
  assert.equal((await inTree(pay, null, { stateOverrides })).writer, undefined);

  await node.call('evm_setAutomine', false);
  const hashes = [];
  for (const words of [['visit', 1], ['pay'], ['setFee', 7], ['pay'], ['setFee', 8], ['visit', 1]])
    hashes.push(await send(...words));
  assert.equal(await noteOf(node, pay, 'pending'), '');
  await node.call('evm_mine');
  assert.equal((await lastValue(node, hashes[1])).writer.blockNumber, '0x2');
  assert.equal((await lastValue(node, hashes[3])).writer.transactionHash, hashes[2]);
  assert.equal((await lastValue(node, pay)).writer.transactionHash, hashes[4]);
});

test('branches, forks, dumps, restarts and pruning say what they know of a writer', async (t) => {
  const stored = ['--data-dir', temporary(t)];
  const { node, request, send } = await coopOn(t, ...stored);
  const [pay, written] = [request('pay'), 'written by Coop.setFee in block 2'];
  await send('setFee', 5);
  await send('visit', 1);
  const branch = clientOf((await node.call('branch_create')).url);
  assert.equal(await noteOf(branch, pay), written);
  await branch.call('eth_sendTransaction', request('setFee', 6));
  assert.equal(await noteOf(branch, pay), 'written by Coop.setFee in block 4');

  const fork = await serve(t, '--fork-url', node.url);
  const { name, value, note } = (await fork.call('debug_stackTrace', pay)).check.values.find(
    ({ slot }) => slot,
  );
  assert.deepEqual([name, value, note], ['slot 0x0', '5', 'from the forked network']);
  assert.equal(await noteOf(fork, (await deployCoop(fork.call)).request('pay')), 'never set');
  await fork.call('eth_sendTransaction', request('setFee', 0));
  assert.equal(await noteOf(fork, pay), 'written by Coop.setFee in block 5');

  for (const withStates of [false, true]) {
    const named = clientOf((await node.call('chain_create', { name: `dump-${withStates}` })).url);
    await named.call('anvil_loadState', await node.call('anvil_dumpState', withStates));
    assert.equal(await noteOf(named, pay), 'from the loaded dump');
  }
  await node.program.stop();
  assert.equal(await noteOf(await serve(t, ...stored), pay), written);

  const pruned = await coopOn(t, '--keep-history', '2');
  await pruned.send('setFee', 5);
  await pruned.node.call('anvil_mine', 300);
  // The node prunes in the background.
  while ((await pruned.node.call('eth_getBlockByNumber', 'earliest', false)).number < 10) {
    await sleep(50, null, { signal: t.signal });
  }
  assert.match(
    await noteOf(pruned.node, pay),
    /^unchanged since block \d{2,}, where the kept history begins$/,
  );
});

test('each member, a new one and a restored chain find the writer in a shared block', async (t) => {
  const cwd = temporary(t);
  const run = (...words) => promisify(execFile)(praline, words, { cwd });
  const cluster = await startNode(t, ['--no-artifacts', '--data-dir', 'chain'], { cwd, count: 3 });
  const { request, send } = await deployCoop(cluster.call);
  await cluster.call('evm_setAutomine', false);
  await send('setFee', 4);
  const writer = await send('setFee', 5);
  await send('visit', 1);
  await cluster.call('evm_mine');

  await run('backup', 'chain.backup', '--url', cluster.url);
  await run('restore', 'chain.backup', '--data-dir', 'restored', '--nodes', '1');
  const restored = await serve(t, '--data-dir', join(cwd, 'restored'));

  const port = await freePorts(2);
  const [peer, rpc] = [`127.0.0.1:${port}`, `127.0.0.1:${port + 1}`];
  await run('keys', '--out', 'new.key');
  const member = ['--name', 'new', '--peer', peer, '--rpc', rpc, '--key-file', 'new.key'];
  await run('member', 'add', ...member, '--out', 'new.toml', '--url', cluster.url);
  const added = start(praline, ['node', '--config', 'new.toml', '--node', 'new'], { cwd });
  t.after(() => added.stop());
  await added.until(/Listening on/g);

  for (const node of [...cluster.all, restored, clientOf(`http://${rpc}`)]) {
    const found = await lastValue(node, request('pay'));
    assert.deepEqual([found.name, found.writer.transactionHash], ['fee', writer], node.url);
  }
  await Promise.all([added.stop(), restored.program.stop(), cluster.program.stop()]);
});

test('a known function at an address without code gets one warning', async (t) => {
  const { node, request } = await coopOn(t);
  const [read, sent, other, last] = ['11', '22', '33', '44'].map((byte) => `0x${byte.repeat(20)}`);
  await node.call('eth_call', { to: other, data: '0x12345678' });
  await node.call('eth_call', request('setFee', 1));
  for (const to of [read, read])
    assert.equal(await node.call('eth_call', { ...request('fee'), to }), '0x');
  for (const to of [sent, sent, last])
    await node.call('eth_sendTransaction', { ...request('pay'), to });
  await node.program.until(/called at 0x44/g);
  const warnings = [
    ...node.program.output.matchAll(/`(\w+)` was called at (\w+), which has no code/g),
  ];
  assert.deepEqual(
    warnings.map(([, name, to]) => `${name} ${to}`),
    [`fee ${read}`, `pay ${sent}`, `pay ${last}`],
  );
});

test("Amsterdam's prices for data and for a new account do not hide that warning", async (t) => {
  const { node, request } = await coopOn(t, '--hardfork', 'amsterdam');
  const [paid, told] = ['11', '22'].map((byte) => `0x${byte.repeat(20)}`);
  await node.call('eth_sendTransaction', { ...request('pay'), to: paid, value: '0x1' });
  await node.call('eth_sendTransaction', { ...request('say', 'long'.repeat(500)), to: told });
  await node.program.until(/`pay` was called at 0x11|`say` was called at 0x22/g, 2);
});

test('each method that executes a call prints its console.log once', async (t) => {
  const { node, request } = await coopOn(t);
  const signed = (call) =>
    node.call('eth_signTransaction', call).then((result) => result.raw ?? result);
  const methods = {
    eth_call: (call) => [call],
    eth_estimateGas: (call) => [call],
    eth_createAccessList: (call) => [call],
    eth_simulateV1: (call) => [{ blockStateCalls: [{ calls: [call] }] }],
    eth_callMany: (call) => [[{ transactions: [call] }]],
    eth_callBundle: async (call) => [
      { txs: [await signed(call)], blockNumber: '0x2', stateBlockNumber: 'latest' },
    ],
    debug_traceCall: (call) => [call, 'latest'],
    trace_call: (call) => [call, ['trace']],
    trace_callMany: (call) => [[[call, ['trace']]]],
    trace_rawTransaction: async (call) => [await signed(call), ['trace']],
    eth_sendTransaction: (call) => [call],
  };
  for (const [method, paramsOf] of Object.entries(methods))
    await node.call(method, ...(await paramsOf(request('say', `said ${method}`))));
  await node.program.until(/said eth_sendTransaction$/gm);
  assert.deepEqual(node.program.output.match(/(?<=said )\w+$/gm), Object.keys(methods));
  const refused = { ...request('say', 'never mined'), gas: undefined };
  const withoutArtifacts = await serve(t, '--fork-url', node.url);
  for (const { call, program } of [node, withoutArtifacts]) {
    await assert.rejects(call('eth_sendTransaction', refused));
    await program.until(/never mined$/gm);
  }
});

test('a long loop keeps its first and last rounds, and its true count', async (t) => {
  const { node, request } = await coopOn(t);
  const { rows, stackTrace, truncated } = await node.call(
    'debug_callTree',
    request('count', 31_000),
  );
  const { rounds, assignments } = rows[0].code;
  assert.deepEqual([truncated, rounds[0].number, rounds.at(-1).number], [true, 1, 31_000]);
  const [first, last] = [assignments[0], assignments.at(-1)];
  assert.deepEqual(
    [first.name, last.name, last.value, rounds[last.round].number],
    ['last', 'i', '30999', 30_999],
  );
  assert.deepEqual(
    stackTrace.check.values.map(({ name, value }) => `${name} ${value}`),
    ['i 30999', 'last 30999', 'end 31000'],
  );
});

test('the tree has operators, base constructors, and one value for each statement', async (t) => {
  const { node, creation, request, send } = await coopOn(t);
  const treeOf = (call) => node.call('debug_callTree', call, null, { width: 200 });
  const [, operator] = (await treeOf(request('sum', 9))).rows;
  assert.deepEqual(
    [operator.text, operator.code.failedLine],
    ['plus(a: 9, b: 9)', lineOf('"dear"')],
  );
  const {
    rows: [, base],
    stackTrace,
  } = await treeOf(creation(60));
  assert.deepEqual(
    [base.text, base.code.failedLine, base.code.assignments[0].value],
    ['Capped::constructor', lineOf('"cap"'), '120'],
  );
  assert.match(stackTrace.check.text, /twice +120\n +cap +60, an argument of constructor$/);
  await send('visit', 3);
  const { assignments } = (await treeOf(request('list'))).rows[0].code;
  assert.deepEqual(
    assignments.map(({ value }) => value.join(' ')),
    ['0,1 0,0', '0,0 0,1'],
  );
  assert.doesNotMatch((await treeOf(request('fee'))).text, /start the node/);

  const optimized = await deployCoop(node.call, { optimizer: { enabled: true } });
  const events = (await treeOf(optimized.request('sell', 4))).rows.slice(1);
  assert.equal(events.length, 4);
  for (const { text, line } of events)
    assert.ok([undefined, lineOf(text.split('(')[0])].includes(line), text);
});

test("a build's metadata decides how its arguments and its assembly are read", async (t) => {
  const node = await serve(t);
  const [from] = await node.call('eth_accounts');
  const file = join(import.meta.dirname, '../coverage/sets/npm/Old.sol');
  const sources = {
    'Old.sol': `contract Old {
      string name;
      function rename(string memory next) public { name = next; }
      function sub(uint big, uint small) internal pure returns (uint rest) { rest = big - small; }
      function run() public view returns (uint u) {
        u = sub(10, 4);
        assembly {
          function twice(a) -> b { b := add(a, a) }
          let v := caller()
          let z := twice(v)
          mstore(z, z)
        }
      }
    }`,
  };
  for (const [solc, settings] of [
    ['solc-0.5.16', {}],
    ['solc-0.8.23', { optimizer: { details: { yul: true } } }],
  ]) {
    const output = await compile({ file, solc, created: [] }, sources, settings);
    await node.call('cluster_publish', publicationOf(output, sources));
    const data = `0x${output.contracts['Old.sol'].Old.evm.bytecode.object}`;
    const { contractAddress: to } = await node.call('eth_sendTransactionSync', { from, data });
    const { rows } = await node.call('debug_callTree', {
      from: word(0).slice(0, 42),
      to,
      data: hashOf('run()').slice(0, 10),
    });
    assert.equal(rows[1].text, 'Old::sub(big: 10, small: 4) → rest: 6', solc);
    const names = rows[0].code.assignments.map(({ name }) => name);
    assert.match(names.join(), /^u(,v)?(,z)?$/, solc);
  }
});

test('a caught error and the neighbours in a slot get no blame, and a sign is kept', async (t) => {
  const { call } = await serve(t);
  for (const viaIR of [false, true]) {
    const { request } = await deployCoop(call, { optimizer: { enabled: true }, viaIR });
    const textOf = async (...words) =>
      (await call('debug_stackTrace', request(...words))).check.text;
    for (const given of [0, 1]) assert.match(await textOf('retry', given), /an argument of retry/);
    assert.match(await textOf('revisit', 5), /members\[3\].visits/);
    assert.doesNotMatch(await textOf('revisit', 5), /unlocksAt/);
    assert.match(await textOf('settle', -4), /debt \* 2 +-8\n/);
  }
});
