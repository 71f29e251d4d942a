// Tests that reports read a build as its tool does, and name what they do not know.

import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { test } from 'node:test';
import { AbiCoder, getCreateAddress } from 'ethers';
import { freePorts, isWindows, praline, root, skipped } from '../../clients/lib/serve.mjs';
import { clientOf } from '../node.mjs';
import { FORGE, OWNER, VYPER, build, measuring, run, vyper, withForge, withHardhat } from './projects.mjs';

const box = (name, step = 1) => `contract ${name} {
  uint256 public total;
  function add(uint256 amount) external {
    require(amount > 0, "zero");
    total += amount * ${step};
  }
}`;
const ADDED = { 3: 1, 4: 1, 5: 1 };
const edit = (path, change) => writeFileSync(path, change(readFileSync(path, 'utf8')));

test('each gap is named, hides its lines, and fails a gate that it could change', FORGE, async (t) => {
  const cwd = await withForge(t, { 'src/A.sol': box('A'), 'src/B.sol': box('B', 2) });
  const [source, artifact] = [join(cwd, 'src/B.sol'), join(cwd, 'out/B.sol/B.json')];
  const [text, json] = [source, artifact].map((path) => readFileSync(path, 'utf8'));
  const faults = [
    ['editedSource', /`src.B\.sol` was edited after its compilation; left out: 3 lines/, () => appendFileSync(source, '\n')],
    ['unreadableArtifact', /`B\.sol.B\.json` cannot be read: EOF/, () => writeFileSync(artifact, json.slice(0, 500))],
    ['unreadableArtifact', /cannot be read: it is missing/, () => rmSync(artifact)],
  ];
  for (const [kind, message, damage] of faults) {
    damage();
    const node = await measuring(t, cwd);
    await node.send(await node.deploy('out/A.sol/A.json'), 'add(uint256)', 1);
    assert.deepEqual(await node.gaps(), [[kind, 3]]);
    assert.match((await node.command('coverage', '--min', '50')).stdout, message);
    await assert.rejects(node.command('coverage', '--min', '80'), { code: 1, stderr: /may be below the minimum of 80 %/ });
    await node.command('coverage', '--min', '100', '--exclude', 'B.sol');
    if (kind === 'unreadableArtifact') await assert.rejects(node.command('publish'), { code: 1, stderr: /are not published: 1/ });
    writeFileSync(source, text);
    writeFileSync(artifact, `\uFEFF${json}`);
    if (kind === 'unreadableArtifact') assert.deepEqual([await node.gaps(), await node.hits('src/B.sol')], [[], { 3: 0, 4: 0, 5: 0 }]);
  }

  edit(artifact, () => json.replaceAll(/"sourceMap":"([^"]*)"/g, (_, map) => `"sourceMap":"${map.split(';').toReversed().join(';')}"`));
  const node = await measuring(t, cwd);
  const unfit = await node.deploy('out/B.sol/B.json');
  await node.send(unfit, 'add(uint256)', 1);
  assert.deepEqual([await node.gaps(), await node.hits('src/B.sol')], [[['unfitMap', 0]], { 3: '?', 4: '?', 5: '?' }]);
  await assert.rejects(node.command('coverage', '--min', '40', '--skip-undecided', '--exclude', 'A.sol'), { code: 1, stdout: /left out: 3 lines/ });
  assert.doesNotMatch(await node.trace(unfit, 'add(uint256)', 0), /\.sol:[45]/);

  const stranger = `0x${'77'.repeat(20)}`;
  await node.call('anvil_setCode', stranger, '0x00');
  for (const amount of [1, 2]) await node.send(stranger, 'add(uint256)', amount);
  const named = new RegExp(`2 calls ran code without an artifact, most at ${stranger}`);
  assert.match(JSON.parse((await node.command('coverage', '--json')).stdout).gaps.at(-1).message, named);
  assert.match((await node.command('gas')).stderr, named);
});

test('contracts with one code, one name or nearly one code are told apart', FORGE, async (t) => {
  const heirs = `import "./Coin.sol";
    contract Gold is Coin { constructor() { total = 1; } }
    contract Silver is Coin { constructor() { total = 2; } }
    contract Mint { constructor() { new Gold(); new Silver(); } }`;
  const files = { 'src/Coin.sol': `abstract ${box('Coin')}`, 'src/Heirs.sol': heirs, 'src/v1/Vault.sol': box('Vault', 256), 'src/v2/Vault.sol': box('Vault', 300) };
  const cwd = await withForge(t, { ...files, 'foundry.toml': '[profile.default]\nbytecode_hash = "none"' });
  const node = await measuring(t, cwd);
  for (const name of ['Gold', 'Silver']) {
    const snapshot = await node.call('evm_snapshot');
    const coin = await node.deploy(`out/Heirs.sol/${name}.json`);
    await node.send(coin, 'add(uint256)', 1);
    assert.match(await node.trace(coin, 'add(uint256)', 0), new RegExp(`at ${name}\\.add \\(src/Coin\\.sol:4\\)`));
    // A report waits for the measurement, which needs the creation's block.
    await node.rows();
    await node.call('evm_revert', snapshot);
  }
  assert.deepEqual(await node.hits('src/Coin.sol'), { 3: 2, 4: 2, 5: 2 });
  const silver = getCreateAddress({ from: await node.deploy('out/Heirs.sol/Mint.json'), nonce: 2 });
  assert.match(await node.trace(silver, 'add(uint256)', 0), /at Silver\.add/);
  const copy = `0x${'77'.repeat(20)}`;
  await node.call('anvil_setCode', copy, await node.call('eth_getCode', silver));
  assert.match(await node.trace(copy, 'add(uint256)', 0), /at Gold or Silver\.add \(src\/Coin\.sol:4\)/);

  const listed = (await node.call('cluster_artifacts')).filter(({ path }) => path.endsWith('Vault.json'));
  for (const { path } of listed) await node.send(await node.deploy(`out/${path}`), 'add(uint256)', 1);
  const expected = ['Heirs.sol Gold', 'Heirs.sol Silver', 'v1/Vault.sol Vault', 'v2/Vault.sol Vault'].map((name) => `src/${name}.add(uint256) 1`);
  assert.deepEqual((await node.rows()).filter((row) => row.includes('.add')), expected);
  assert.match((await node.command('gas', '--exclude', 'Heirs.sol')).stdout, /MAX\nsrc\/v1\/Vault\.sol:Vault /);
});

test('Foundry’s profiles, base configs and far directories are followed', FORGE, async (t) => {
  const base = `[profile.ci]
    out = "build/a/b/c/out"
    build_info_path = "infos"
    additional_compiler_profiles = [{ name = "small", optimizer = true, optimizer_runs = 1 }]
    compilation_restrictions = [{ paths = "src/Small.sol", optimizer_runs = 1 }]`;
  const cwd = await withForge(t, {
    'foundry.toml': '\uFEFF[ profile.default ]\nallow_paths = ["../../.."]\nremappings = ["far/=../../../node_modules/far/"]\n[profile.ci]\n"extends" = "base.toml"',
    'base.toml': base,
    '.env': 'export FOUNDRY_PROFILE="ci"',
    '../../../node_modules/far/Far.sol': `abstract ${box('Far')}`,
    'src/Another.sol': box('Another'),
    'src/Base.sol': `abstract ${box('Base')}`,
    'src/Near.sol': 'import "far/Far.sol"; contract Near is Far {}',
    'src/Small.sol': 'import "./Vault.sol"; contract Small { Vault public vault = new Vault(); }',
    'src/Vault.sol': 'import "./Base.sol"; contract Vault is Base {}',
  });
  const node = await measuring(t, cwd);
  const deploy = (name) => node.deploy(`build/a/b/c/out/${name}.sol/${name}.json`);
  for (const vault of [await deploy('Vault'), getCreateAddress({ from: await deploy('Small'), nonce: 1 })]) {
    await node.send(vault, 'add(uint256)', 1);
    assert.match(await node.trace(vault, 'add(uint256)', 0), /at Vault\.add \(src\/Base\.sol:4\)/);
  }
  assert.match(await node.trace(await deploy('Near'), 'add(uint256)', 0), /Far\.sol:4\)/);
  assert.deepEqual([await node.hits('src/Base.sol'), await node.gaps()], [{ 3: 2, 4: 2, 5: 2 }, []]);
});

test('what a factory creates under Hardhat’s overrides is known, and so are a library’s functions', async (t) => {
  const overrides = { 'contracts/Box.sol': { version: '0.8.37', settings: { optimizer: { enabled: true } } } };
  const cwd = await withHardhat(t, { compilers: [{ version: '0.8.37' }], overrides }, {
    'contracts/Box.sol': box('Box'),
    'contracts/Boxes.sol': 'import "./Box.sol"; contract Boxes { Box public box = new Box(); }',
    'contracts/List.sol': `library Entries { function push(uint256[] storage list) external { list.push(1); } }
      contract List { uint256[] list; function grow() external { Entries.push(list); } }`,
  });
  // As Hardhat writes it on Windows.
  edit(join(cwd, 'artifacts/contracts/Boxes.sol/Boxes.dbg.json'), (text) => text.replaceAll('/', '\\\\'));
  const node = await measuring(t, cwd);
  const created = getCreateAddress({ from: await node.deploy('artifacts/contracts/Boxes.sol/Boxes.json'), nonce: 1 });
  await node.send(created, 'add(uint256)', 1);
  assert.deepEqual(await node.hits('contracts/Box.sol'), ADDED);
  assert.match(await node.trace(created, 'add(uint256)', 0), /at Box\.add \(contracts\/Box\.sol:4\)/);
  await node.send(await node.deploy('artifacts/contracts/Box.sol/Box.json'), 'add(uint256)', 1);
  const library = await node.deploy('artifacts/contracts/List.sol/Entries.json');
  await node.send(await node.deploy('artifacts/contracts/List.sol/List.json', (code) => code.replace(/__\$\w+\$__/, library.slice(2))), 'grow()');
  const rows = await node.rows();
  for (const row of ['contracts/Box.sol Box.add(uint256) 2', 'contracts/List.sol Entries.push(uint256[] storage) 1']) assert.ok(rows.includes(row), `${rows}`);
  assert.deepEqual(await node.gaps(), []);
  appendFileSync(join(cwd, 'contracts/Box.sol'), '\n// More.');
  assert.deepEqual(await node.gaps(), [['editedSource', 0]]);
});

test('a report says that only an earlier compilation of a file has run', FORGE, async (t) => {
  const cwd = await withForge(t, { 'src/A.sol': box('A') });
  const node = await measuring(t, cwd);
  const old = await node.deploy('out/A.sol/A.json');
  await node.gaps();
  writeFileSync(join(cwd, 'src/A.sol'), box('A', 2));
  await build(cwd);
  await node.send(old, 'add(uint256)', 1);
  assert.deepEqual([await node.gaps(), await node.hits('src/A.sol')], [[['unknownCode', 0]], { 3: 0, 4: 0, 5: 0 }]);
  await node.send(await node.deploy('out/A.sol/A.json'), 'add(uint256)', 1);
  assert.deepEqual([await node.gaps(), await node.hits('src/A.sol')], [[], ADDED]);
  await assert.rejects(node.command('coverage', '--exclude', 'src'), { stderr: /`--exclude` may match too much/ });
});

test('a glob that matches no source gets a warning', FORGE, async (t) => {
  const cwd = await withForge(t, { 'src/A.sol': `import "./free.sol"; ${box('A')}`, 'src/free.sol': 'function one() pure returns (uint8) { return 1; }' });
  const node = await measuring(t, cwd);
  await node.deploy('out/A.sol/A.json');
  for (const report of ['coverage', 'gas']) {
    const { stderr } = await node.command(report, '--exclude', 'free.sol', '--exclude', 'app/src');
    assert.deepEqual(stderr.match(/`.*` matches no source/g), ['`--exclude app/src` matches no source']);
  }
});

test('Vyper has names and gas, also with immutables, and coverage says that it lacks it', VYPER, async (t) => {
  const limit = (least) => `#pragma version ^0.4.0
LEAST: immutable(uint256)
total: public(uint256)
@deploy
def __init__():
    LEAST = ${least}
@external
def add(amount: uint256):
    assert amount > LEAST, "small"
    self.total += amount + ${least}`;
  const cwd = await withForge(t, { 'foundry.toml': `[vyper]\npath = '${vyper}'`, 'src/Limit.vy': limit(1), 'test/Secret.vy': limit(2) });
  const node = await measuring(t, cwd);
  const address = await node.deploy('out/Limit.vy/Limit.json');
  await node.send(address, 'add(uint256)', 5);
  assert.deepEqual((await node.rows()).filter((row) => row.includes('.add')), ['src/Limit.vy Limit.add(uint256) 1']);
  assert.match(await node.trace(address, 'add(uint256)', 0), /small[^]*Limit/);
  assert.deepEqual((await node.call('cluster_artifacts')).map(({ path }) => path), ['Limit.vy/Limit.json']);
  await assert.rejects(node.command('coverage'), { stderr: /Vyper is not measured: Limit\n.*no source of the project can be measured/ });

  writeFileSync(join(cwd, 'src/A.sol'), box('A'));
  await build(cwd);
  assert.match((await node.command('coverage')).stdout, /Incomplete: Vyper is not measured: Limit\./);
  assert.doesNotMatch((await node.command('coverage', '--exclude', '*.vy')).stdout, /Vyper/);
  assert.deepEqual(await node.call('debug_gasReport', { exclude: ['*.vy'] }), []);
});

test('assembly and an empty catch have their statements and branches', FORGE, async (t) => {
  if (isWindows) return t.skip(skipped(t.name, 'Windows has no colon in the name of a file'));
  const cwd = await withForge(t, {
    'src/a:b.sol': `contract A { // A comment that a lone CR ends.\r function pick(uint256 x) external pure returns (uint256 y) {
      assembly {
        if gt(x, 9) {
          revert(0, 0)
        }
        switch x
        case 1 { y := 5 }
        case 2 { y := 6 }
      } }
      function attempt(uint256 x) external view { try this.pick(x) {} catch {} } }`,
  });
  const node = await measuring(t, cwd);
  const contract = await node.deploy('out/a:b.sol/A.json');
  const branches = async () => (await node.call('cluster_coverage')).files[0].branches.map(({ hits }) => hits);
  await node.send(contract, 'attempt(uint256)', 1);
  assert.deepEqual(await node.hits('src/a:b.sol'), { 1: 1, 2: 1, 3: 1, 4: 0, 6: 1, 7: 1, 8: 0, 10: 1 });
  assert.deepEqual(await branches(), [0, 1, 1, 0, 0, 1, 0]);
  await node.send(contract, 'attempt(uint256)', 10);
  assert.deepEqual(await branches(), [1, 1, 1, 0, 0, 1, 1]);
});

test('no token gets a script, a test, another project or another file', FORGE, async (t) => {
  const cwd = await withForge(t, {
    'src/A.sol': box('A'),
    'script/Deploy.s.sol': box('Deploy'),
    'script/Keys.sol': box('Keys'),
    'src/Checks.sol': 'contract Checks { bool public IS_TEST = true; }',
    'test/A.t.sol': box('Test'),
    'out/keys.json': '["0xSECRET", "0xSECRET"]',
    'out/phrase.json': '"SECRET"',
    'out/other/foundry.toml': '',
    'out/other/B.json': '{"abi": []}',
  });
  const node = await measuring(t, cwd, ['--anonymous', 'cheat']);
  const reader = clientOf(`${node.url}/t/${(await node.call('cluster_createToken', { name: 'reader', role: 'read' })).token}`);
  assert.deepEqual((await reader.call('cluster_artifacts')).map(({ path }) => path), ['A.sol/A.json']);
  for (const path of ['Deploy.s.sol/Deploy.json', 'Keys.sol/Keys.json', 'Checks.sol/Checks.json', 'A.t.sol/Test.json', 'keys.json', 'phrase.json', 'other/B.json']) {
    for (const method of ['cluster_artifact', 'cluster_artifactSources']) await assert.rejects(reader.call(method, path), /is not an artifact of this node/);
  }
  const report = await reader.call('cluster_coverage', { include: ['scripts'], source: 'script/Keys.sol' });
  assert.deepEqual([report.files.length, report.text], [1, undefined]);
  assert.match((await node.command('publish')).stdout, /^Published 1 contract,/);
});

test('a contract that is too large to publish does not hold up the others', FORGE, async (t) => {
  const cwd = await withForge(t, { 'src/A.sol': box('A'), 'src/B.sol': box('B', 2) });
  edit(join(cwd, 'out/B.sol/B.json'), (json) => json.replace('"name":"amount"', `"name":"${'x'.repeat(9 << 20)}"`));
  const node = await measuring(t, cwd);
  const ending = { code: 1, stdout: /^Published 1 contract,/, stderr: /are not published: "B"/ };
  await assert.rejects(node.command('publish'), ending);
});

test('the explorers’ routes tell proxies and creations, and names stay text', FORGE, async (t) => {
  const cwd = await withForge(t, { 'src/A.sol': box('A').replace('{', '{ constructor(uint256 first) { total = first; }') });
  edit(join(cwd, 'out/A.sol/A.json'), (json) => json.replace('{', '{"contractName": "A\\n\\u001b[31m",'));
  const node = await measuring(t, cwd, ['--print-traces']);
  const argument = AbiCoder.defaultAbiCoder().encode(['uint256'], [7]).slice(2);
  const [address, clone] = [await node.deploy('out/A.sol/A.json', (code) => code + argument), `0x${'c1'.repeat(20)}`];
  await node.call('anvil_setCode', clone, `0x363d3d373d3d3d363d73${address.slice(2)}5af43d82803e903d91602b57fd5bf3`);
  const get = async (path) => {
    const response = await fetch(node.url + path);
    assert.equal(response.headers.get('cache-control'), 'no-store');
    return response.json();
  };
  const etherscan = async (query) => (await get(`/api?module=contract&action=${query}`)).result[0];
  assert.equal((await etherscan(`getsourcecode&address=${address}`)).ConstructorArguments, argument);
  const { Proxy, Implementation } = await etherscan(`getsourcecode&address=${clone}`);
  assert.deepEqual([Proxy, Implementation], ['1', address]);
  const { contractCreator, txHash } = await etherscan(`getcontractcreation&contractaddresses=${clone},${address}`);
  assert.equal(contractCreator, OWNER.toLowerCase());
  const { deployment, proxyResolution } = await get(`/v2/contract/31337/${address}?omit=transientStorageLayout`);
  assert.deepEqual([deployment, proxyResolution.isProxy], [{ transactionHash: txHash, blockNumber: '1', transactionIndex: '0', deployer: OWNER }, false]);
  assert.equal((await get(`/api/v2/smart-contracts/${address}`)).abi.length, 3);
  assert.equal((await get(`/check-all-by-addresses?addresses=${address}&chainIds=31337`))[0].chainIds[0].status, 'perfect');

  await node.send(address, 'add(uint256)', 0);
  await node.program.until(/\[Revert\]/g);
  for (const text of [node.program.output, (await node.command('gas')).stdout]) assert.ok(text.includes('A\uFFFD\uFFFD[31m') && !text.includes('\u001B[31m'), text);
});

test('a mock is listed, and marked in traces and for the page', FORGE, async (t) => {
  const node = await measuring(t, await withForge(t, { 'src/A.sol': box('A') }), ['--print-traces']);
  const address = await node.deploy('out/A.sol/A.json');
  const { data } = node.request(address, 'add(uint256)', 1);
  await node.call('anvil_mockCallRevert', address, data, '0xbad0');
  assert.deepEqual(await node.call('anvil_mockedCalls'), [{ address, dataPrefix: data, data: '0xbad0', reverts: true }]);
  assert.match(await node.trace(address, 'add(uint256)', 1), /at A\.add \(src\/A\.sol:3\) \[mocked\]$/);
  assert.doesNotMatch(await node.trace(address, 'add(uint256)', 0), /mocked/);
  const { blockNumber } = await node.send(address, 'add(uint256)', 1);
  await node.program.until(/\[Revert\].* \[mocked\]/g);
  await node.call('anvil_clearMockedCalls');
  await node.call('evm_mine');
  const decoded = async (block) => (await node.call('cluster_decode', [{ to: address, input: data, output: '0xbad0', error: true }], block))[0].mocked;
  assert.deepEqual([await decoded(blockNumber), await decoded('latest'), await node.call('anvil_mockedCalls', address)], [true, undefined, []]);
});

test('the manual’s script passes, and fails for too little coverage and too much gas', async (t) => {
  if (isWindows) return t.skip(skipped(t.name, 'on Windows an instance of `--detach` holds the pipe of `$(…)` open'));
  const suite = `const { ethers } = require('ethers');
    const { abi, bytecode } = require('./artifacts/contracts/Box.sol/Box.json');
    new ethers.JsonRpcProvider(process.env.RPC_URL).getSigner().then(async (signer) => {
      const box = await new ethers.ContractFactory(abi, bytecode, signer).deploy();
      if (!process.env.LAZY) await box.add(1);
    });`;
  const files = { 'contracts/Box.sol': box('Box'), 'contracts/mocks/Mock.sol': box('Mock', 2), 'suite.js': suite };
  const cwd = await withHardhat(t, '0.8.37', { ...files, 'package.json': '{"scripts": {"test": "node suite.js"}}', 'gas-report.json': '[]' });
  const [, script] = /```bash\n([^]*?)```/.exec(readFileSync(join(root, 'docs/coverage.md'), 'utf8'));
  const PATH = [dirname(praline), process.env.PATH].join(delimiter);
  const check = async (env) => run('bash', ['-c', script], cwd, { PATH, PORT: await freePorts(3), ...env });
  await assert.rejects(check(), { stderr: /nothing can be compared/ });
  const accept = (factor) => {
    const rows = JSON.parse(readFileSync(join(cwd, 'gas-now.json'), 'utf8'));
    writeFileSync(join(cwd, 'gas-report.json'), JSON.stringify(rows.map((row) => ({ ...row, max: Math.round(row.max * factor) }))));
  };
  accept(0.995);
  assert.match((await check()).stdout, /^total +100\.0 % \(3\/3\)/m);
  await assert.rejects(check({ LAZY: '1' }), { stderr: /below the minimum of 80 %/ });
  accept(0.98);
  await assert.rejects(check(), { stderr: /dearer than in `gas-report\.json`/ });
});
