// Tests what nodes count for coverage and gas, and the commands and files that report it. `../coverage` tests the rules.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Interface } from 'ethers';
import { freePorts, praline, root, start } from '../../clients/lib/serve.mjs';
import { clientOf, startNode, temporary } from '../node.mjs';

const viem = createRequire(join(root, 'tests/clients/package.json'))('viem');
const here = fileURLToPath(new URL('.', import.meta.url));
const OWNER = '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266';
const STRANGER = '0x70997970C51812dc3A010C7d01b50e0d17dc79C8';
const SOURCE = readFileSync(join(here, 'sources/Till.sol'), 'utf8');
const ALONE = ['--nodes', '1', '--ephemeral'];
const MEASURING = ['--coverage=', '--gas-report='];

const run = (command, args, cwd = here) => promisify(execFile)(command, args, { cwd });
const compile = (project) => run(process.execPath, [`${here}../node_modules/.bin/hardhat`, 'build'], project);
await compile(here);
const pathOf = (name, project = here) => join(project, `artifacts/sources/Till.sol/${name}.json`);
const artifactOf = (name, project) => JSON.parse(readFileSync(pathOf(name, project), 'utf8'));
const abi = new Interface([...artifactOf('Till').abi, ...artifactOf('Clerk').abi]);
const request = (to, name, ...args) => ({ from: OWNER, to, data: abi.encodeFunctionData(name, args) });
const send = (node, transaction) => node.call('eth_sendTransactionSync', transaction);
const deploy = async (node, name, project) => (await send(node, { from: OWNER, data: artifactOf(name, project).bytecode })).contractAddress;

/** Returns the counts of the lines that have a word in their comment, without those that never ran. */
function hitsIn(lcov, source = SOURCE) {
  const words = source.split('\n').map((line) => /; \/\/ (\w+)$/.exec(line)?.[1]);
  const hits = [...lcov.matchAll(/^DA:(\d+),(\d+)/gm)].map(([, line, count]) => [words[line - 1], Number(count)]).filter(([word]) => word);
  assert.deepEqual(hits.map(([word]) => word), words.filter(Boolean));
  return Object.fromEntries(hits.filter(([, count]) => count > 0));
}
const hitsAt = async (node, options = {}) => hitsIn(await node.call('debug_coverage', options));

async function withViem(url) {
  const client = viem.createWalletClient({ account: OWNER, transport: viem.http(url) }).extend(viem.publicActions);
  const hash = await client.deployContract({ ...artifactOf('Till'), chain: null });
  const till = { address: (await client.getTransactionReceipt({ hash })).contractAddress, abi: artifactOf('Till').abi, chain: null };
  for (const amount of [4n, 6n]) await client.writeContract({ ...till, functionName: 'add', args: [amount] });
  assert.equal(await client.readContract({ ...till, functionName: 'half' }), 5n);
  await assert.rejects(client.writeContract({ ...till, functionName: 'add', args: [101n] }), /too much/);
}

test('the same calls give the same file from viem, from web3.py, and from eight workers on branches', async (t) => {
  const node = await startNode(t, ['--ephemeral', ...MEASURING], { count: 3, cwd: here });
  const take = async (index) => [await node.all[index].call('debug_coverage', { reset: true }), await node.all[index].call('debug_gasReport', { reset: true })];
  await withViem(node.all[1].url);
  const once = await take(2);
  assert.deepEqual(hitsIn(once[0]), { built: 1, refused: 1, added: 2, read: 1 });
  assert.match(once[0], /^SF:sources\/Till\.sol$/m);
  assert.deepEqual(await hitsAt(node), {});

  const { stdout } = await run(process.env.PRALINE_PYTHON ?? 'python3', ['suite.py', node.url, pathOf('Till')]);
  assert.match(stdout, /^5\n.*too much/);
  assert.deepEqual(await take(0), once);

  for (let worker = 0; worker < 8; worker += 1) await withViem(node.url);
  const inTurn = await take(1);
  assert.deepEqual(hitsIn(inTurn[0]), { built: 8, refused: 8, added: 16, read: 8 });
  await Promise.all(Array.from({ length: 8 }, async (_, worker) => {
    const { name, url } = await node.all[worker % 3].call('branch_create');
    await withViem(url);
    await node.all[worker % 3].call('branch_delete', name);
  }));
  assert.deepEqual(await take(0), inTurn);
});

test('each execution counts once, and outlives reverts and resets', async (t) => {
  const node = await startNode(t, ['--ephemeral', ...MEASURING], { count: 3, cwd: here });
  const [, second, third] = node.all;
  const till = await deploy(node, 'Till');
  const adding = request(till, 'add', 1);
  // The same transaction has the same hash after a revert.
  for (const sender of [node, node, second]) {
    const snapshot = await sender.call('evm_snapshot');
    await send(sender, adding);
    await third.call('evm_revert', snapshot);
  }
  const { transactionHash } = await send(node, { ...request(till, 'clear'), from: STRANGER, gas: '0x20000' });
  await node.call('debug_traceTransaction', transactionHash);
  await node.call('debug_traceCall', adding, 'latest');
  await node.call('eth_estimateGas', adding);
  await assert.rejects(node.call('eth_estimateGas', request(till, 'add', 101)), /too much/);
  await second.call('eth_call', request(till, 'half'), '0x1');
  assert.deepEqual(await hitsAt(third), { built: 1, guarded: 1, refused: 1, added: 3, read: 1 });

  await node.call('evm_setAutomine', false);
  for (const sender of node.all) await sender.call('eth_sendTransaction', adding);
  assert.equal((await hitsAt(node)).added, 3);
  await third.call('evm_mine');
  await second.call('anvil_reset');
  assert.equal((await hitsAt(node)).added, 6);
});

test('the flags change no block, and a node without them says so', async (t) => {
  const heads = [];
  for (const flags of [MEASURING, []]) {
    const node = await startNode(t, [...ALONE, '--timestamp', '1800000000', ...flags], { cwd: here });
    await node.call('anvil_setBlockTimestampInterval', 1);
    await withViem(node.url);
    heads.push((await node.call('eth_getBlockByNumber', 'latest', false)).hash);
    if (flags.length > 0) continue;
    await assert.rejects(node.call('debug_coverage'), /start it with `--coverage`/);
    await assert.rejects(run(praline, ['gas', '--url', node.url]), /start it with `--gas-report`/);
  }
  assert.equal(heads[0], heads[1]);
});

for (const hardfork of ['osaka', 'amsterdam']) {
  test(`gas is that of receipts and traces, also behind a proxy, under ${hardfork}`, async (t) => {
    const node = await startNode(t, [...ALONE, '--hardfork', hardfork, '--gas-report='], { cwd: here });
    const creation = await send(node, { from: OWNER, data: artifactOf('Till').bytecode });
    const [till, clerk, clone] = [creation.contractAddress, await deploy(node, 'Clerk'), `0x${'c1'.repeat(20)}`];
    await node.call('anvil_setCode', clone, `0x363d3d373d3d3d363d73${till.slice(2)}5af43d82803e903d91602b57fd5bf3`);
    const receipts = [];
    for (const to of [till, till, clone]) receipts.push(Number((await send(node, request(to, 'add', 1))).gasUsed));
    await send(node, { ...request(till, 'add', 101), gas: '0x20000' });
    await node.call('eth_call', request(till, 'add', 1));
    const rowOf = async (name) => (await node.call('debug_gasReport')).find((row) => row.contract === 'Till' && row.function === name);
    const [min, median, max] = receipts.toSorted((a, b) => a - b);
    assert.deepEqual(await rowOf('add(uint256)'), { contract: 'Till', source: 'sources/Till.sol', function: 'add(uint256)', calls: 3, min, median, max });
    assert.equal((await rowOf('deployment')).max, Number(creation.gasUsed));

    const { transactionHash } = await send(node, request(clerk, 'pay', till));
    const { calls } = await node.call('debug_traceTransaction', transactionHash, { tracer: 'callTracer' });
    assert.deepEqual(await rowOf('add(uint256)').then((row) => [row.calls, row.min]), [4, Number(calls[0].gasUsed)]);
  });
}

test('the commands judge by their exit codes, and the files are written at the end', async (t) => {
  const cwd = temporary(t);
  const node = await startNode(t, [...ALONE, '--artifacts', here, '--coverage', '--gas-report', 'reports/gas.json'], { cwd });
  const command = (...args) => run(praline, [...args, '--url', node.url], cwd);
  assert.match((await command('coverage')).stdout, /^No known contract has run since the start or the last reset\.$/m);
  await withViem(node.url);
  const { stdout } = await command('coverage', '--min', '47', '--lcov', 'early.info');
  assert.match(stdout, /^sources\/Till\.sol +47\.0 % \(8\/17\) /m);
  assert.match(stdout, /^Built with the optimizer\.$/m);
  await assert.rejects(command('coverage', '--min', '47.1'), { code: 1, stderr: /below the minimum of 47\.1 %/ });

  const rows = JSON.parse((await command('gas', '--json')).stdout);
  assert.deepEqual(rows.map((row) => [row.function, row.calls]), [['deployment', 1], ['add(uint256)', 2]]);
  const compare = (change) => {
    writeFileSync(join(cwd, 'before.json'), JSON.stringify([rows[0], { ...rows[1], median: rows[1].median + change }]));
    return command('gas', '--compare', 'before.json');
  };
  assert.match((await compare(7)).stdout, /MAX\nTill +add\(uint256\) +2 +[\d,]+ +[\d,]+ \(-7, -0\.02 %\) +[\d,]+ +changed\n/);
  await assert.rejects(compare(-1), { code: 1, stderr: /dearer than in `before.json`: Till\.add\(uint256\)\n/ });
  await command('gas', '--compare', 'before.json', '--tolerance', '0.1');
  writeFileSync(join(cwd, 'empty.json'), '[]');
  await assert.rejects(command('gas', '--compare', 'empty.json'), { code: 1, stderr: /nothing can be compared/ });

  assert.equal((await node.program.stop()).code, 0);
  assert.equal(readFileSync(join(cwd, 'lcov.info'), 'utf8'), readFileSync(join(cwd, 'early.info'), 'utf8'));
  assert.deepEqual(JSON.parse(readFileSync(join(cwd, 'reports/gas.json'), 'utf8')), rows);
  await assert.rejects(run(praline, [...ALONE, '--port', '0', '--coverage', 'reports'], cwd), /cannot write `reports`/);
  await assert.rejects(run(praline, [...ALONE, '--port', '0', '--coverage', 'lcov.info/x'], cwd), /not a directory/);
  await assert.rejects(run(praline, [...ALONE, '--coverage', 'same', '--gas-report', 'same'], cwd), /coverage is written to that file/);
});

function copyOfProject(t) {
  const project = temporary(t);
  for (const path of ['hardhat.config.js', 'package.json', 'sources', 'artifacts']) cpSync(here + path, join(project, path), { recursive: true });
  symlinkSync(`${here}../node_modules`, join(project, 'node_modules'));
  return project;
}

test('the counts of three processes outlive a killed one, and a changed source begins anew', async (t) => {
  const [project, port] = [copyOfProject(t), await freePorts(6)];
  let config = readFileSync(join(root, 'chain-config/cluster.toml'), 'utf8');
  for (const step of [0, 1, 2]) config = config.replace(`:${8545 + step}"`, `:${port + step}"`).replace(`:${30545 + step}"`, `:${port + 3 + step}"`);
  writeFileSync(join(project, 'cluster.toml'), config);
  const member = async (index, ...flags) => {
    const program = start(praline, ['node', '--config', 'cluster.toml', '--node', `node${index + 1}`, '--write-timeout', '30000', ...flags], { cwd: project });
    t.after(() => program.stop());
    await program.until(/Listening on /g);
    return { ...clientOf(`http://127.0.0.1:${port + index}`), program };
  };
  const [first, second, third] = await Promise.all([0, 1, 2].map((index) => member(index, '--coverage')));
  const till = await deploy(first, 'Till');
  await send(first, request(till, 'add', 1));
  assert.deepEqual(await hitsAt(second), { built: 1, added: 1 });
  first.program.child.kill('SIGKILL');
  await send(third, request(till, 'add', 1));
  assert.deepEqual(await hitsAt(third), { built: 1, added: 2 });
  assert.match((await third.call('cluster_coverage')).warnings.join(), /^node1 does not respond/);

  const restarted = await member(0, '--coverage');
  await send(restarted, request(till, 'add', 1));
  assert.deepEqual(await hitsAt(restarted), { built: 1, added: 3 });

  const changed = `// One more line.\n${SOURCE}`;
  writeFileSync(join(project, 'sources/Till.sol'), changed);
  await compile(project);
  await second.call('eth_call', request(await deploy(third, 'Till', project), 'half'));
  for (const node of [second, third, restarted]) await node.program.stop();
  assert.deepEqual(hitsIn(readFileSync(join(project, 'lcov.info'), 'utf8'), changed), { built: 1, read: 1 });
});

test('the gas report has the newest build of a contract that has run', async (t) => {
  const project = copyOfProject(t);
  const node = await startNode(t, [...ALONE, ...MEASURING], { cwd: project });
  const calls = async () => (await node.call('debug_gasReport')).map((row) => [row.function, row.calls]);
  const old = await deploy(node, 'Till');
  for (const amount of [1, 2]) await send(node, request(old, 'add', amount));
  assert.deepEqual(await calls(), [['deployment', 1], ['add(uint256)', 2]]);

  writeFileSync(join(project, 'sources/Till.sol'), `// One more line.\n${SOURCE}`);
  await compile(project);
  assert.deepEqual(await calls(), [['deployment', 1], ['add(uint256)', 2]]);
  await send(node, request(await deploy(node, 'Till', project), 'add', 1));
  await send(node, request(old, 'clear'));
  assert.deepEqual(await calls(), [['deployment', 1], ['add(uint256)', 1]]);
});

test('a fork counts a call once, however many facts it lacks, and only the role `cheat` resets', async (t) => {
  const network = await startNode(t, [...ALONE, '--no-artifacts']);
  const till = await deploy(network, 'Till');
  await send(network, request(till, 'add', 8));
  const fork = await startNode(t, [...ALONE, '--fork-url', network.url, '--no-storage-caching', '--anonymous', 'cheat', ...MEASURING], { cwd: here });
  assert.equal(Number(await fork.call('eth_call', request(till, 'half'))), 4);
  await send(fork, request(till, 'clear'));
  const as = async (role) => clientOf(`${fork.url}/t/${(await fork.call('cluster_createToken', { name: role, role })).token}`);
  const reader = await as('read');
  await assert.rejects(hitsAt(reader, { reset: true }), /needs the role `cheat`/);
  assert.deepEqual(await hitsAt(await as('cheat'), { reset: true }), { guarded: 1, cleared: 1, read: 1 });
  assert.deepEqual(await hitsAt(reader), {});
});
