// The plugin `praline-node/hardhat` in Hardhat 2 and 3, beside their own networks.
//
//   node tests/projects/alone.mjs plugin/test.mjs
//
// Needs `scripts/npm_install.sh tests/projects/plugin`.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '../../clients/lib/serve.mjs';
import { follow, pageOf, shellOf } from '../guides/reader.mjs';
import { clientOf, startNode, temporary } from '../node.mjs';
import { testInternals } from './everywhere.mjs';
import { projectOf } from './project.mjs';

const MARKED = `0x${'12'.repeat(20)}`;
const NETWORKS = {
  'with the defaults': {},
  'of a mnemonic': {
    accounts: { mnemonic: `${'abandon '.repeat(11)}about`, passphrase: 'pass', path: "m/44'/60'/1'/0", initialIndex: 2, count: 3, accountsBalance: '70000000000000000001' },
    chainId: 99,
    hardfork: 'merge',
    blockGasLimit: 20_000_000,
    gas: 300_000,
    initialBaseFeePerGas: 700,
    initialDate: '2021-06-01T00:00:00Z',
    coinbase: `0x${'34'.repeat(20)}`,
    allowUnlimitedContractSize: true,
    throwOnTransactionFailures: false,
    throwOnCallFailures: false,
  },
  'of keys': {
    accounts: ['01', '02'].map((byte) => ({ privateKey: `0x${byte.repeat(32)}`, balance: '5000000000000000000' })),
    from: '0x5050a4f4b3f9338c3472dcc01a87c76a144b3c9c',
    hardfork: 'muirGlacier',
    gas: 'auto',
    gasMultiplier: 2,
    gasPrice: 5,
    mining: { auto: false },
  },
};

/** Starts a node whose block N gives `MARKED` N wei. */
async function upstream(t) {
  const { url, call } = await startNode(t, ['--nodes', '1', '--ephemeral', '--hardfork', 'cancun']);
  const [from] = await call('eth_accounts');
  for (let block = 1; block <= 3; block++) await call('eth_sendTransaction', { from, to: MARKED, value: '0x1' });
  return url;
}

/** Returns the running processes: their ids, those of their parents, and their commands. */
const processes = () =>
  [...execFileSync('ps', ['-Ao', 'pid,ppid,stat,args'], { encoding: 'utf8' }).matchAll(/^ *(\d+) +(\d+) +[^Z\s]\S* +(.*)/gm)].map(
    ([, id, parent, command]) => ({ id: Number(id), parent: Number(parent), command }),
  );
const descendants = (id, all = processes()) => all.filter(({ parent }) => parent === id).flatMap((it) => [it, ...descendants(it.id, all)]);

for (const version of [2, 3]) {
  describe(`Hardhat ${version}`, () => {
    let project;
    const specs = (...names) => ['test', '--no-compile', ...names.map((name) => `specs/${name}.cjs`)];
    const read = (name) => readFileSync(join(project.folder, name), 'utf8');
    const passes = (...how) => project.passes(...how);
    async function facts(network, isOwn) {
      return JSON.parse(/^facts: (.*)/m.exec(await passes(specs('facts'), { settings: { network }, isOwn }))[1]);
    }

    before(async () => {
      project = projectOf(version);
      await passes(['compile']);
    });
    after(() => project.remove());

    testInternals(() => project, version);

    test("the project and the habits pass with the counts of Hardhat's network", async () => {
      const args = [...specs('habits'), version === 2 ? 'test/vault.js' : 'test/vault.ts'];
      const [own, ours] = [await passes(args, { isOwn: true }), await passes(args)];
      const counts = (output) => output.match(/\d+ (passing|pending|failing)/g);
      assert.match(ours, /client: .*praline/);
      assert.doesNotMatch(own, /client: .*praline/);
      assert.match(own, /\d\d passing/);
      assert.deepEqual(counts(ours), counts(own));
      assert.doesNotMatch(ours, /praline:/);
    });

    for (const [name, network] of Object.entries(NETWORKS)) {
      test(`the settings of a network ${name} have Hardhat's effects`, async () => {
        assert.deepEqual(await facts(network), await facts(network, true));
      });
    }

    test("a failed estimate or fill prints the logs and the frames of Hardhat's estimate", async () => {
      const printed = async (METHOD, isOwn) => (await passes(specs('failure'), { env: { METHOD }, isOwn })).match(/paying.*|(at )?Till\.\w+ \(.*/g);
      const wanted = await printed('eth_estimateGas', true);
      assert.match(wanted.join(), /paying 3 of tea.*Till.sol:13/);
      for (const method of ['eth_estimateGas', 'eth_fillTransaction']) assert.deepEqual(await printed(method), wanted);
    });

    test('an estimate leaves gas to inner calls whose failure would be caught', async () => {
      assert.match(await passes(specs('inner-gas')), /3 passing/);
    });

    test('a fork has its block, and moves to others', async (t) => {
      const url = await upstream(t);
      const settings = { network: { chainId: 7, forking: { url, blockNumber: 2 } } };
      const output = await passes(specs('facts', 'forks'), { settings, env: { UPSTREAM: url } });
      const { ids, marked, first } = JSON.parse(/^facts: (.*)/m.exec(output)[1]);
      assert.deepEqual([ids[0], marked, first.number], ['0x7', '0x2', '0x2']);
      assert.match(output, /2 passing/);
      assert.doesNotMatch(output, /praline:/);
    });

    test('a setting that cannot be passed gets a warning, and logging prints calls', async () => {
      const network = { mining: { auto: true, interval: [50_000, 70_000] }, loggingEnabled: true };
      const output = await passes(specs('pay'), { settings: { network } });
      assert.equal(output.match(/praline: the setting `mining.interval` is not passed/g).length, 1);
      assert.match(output, /^eth_sendTransaction$/m);
    });

    test("`hardhat node` logs its clients' requests, and not the plugin's", async (t) => {
      const port = await freePorts(1);
      const hardhat = project.begin(['node', '--hostname', '127.0.0.1', '--port', `${port}`]);
      t.after(() => hardhat.stop());
      await hardhat.until(/Account #19/g);
      const { call } = clientOf(`http://127.0.0.1:${port}`);
      const hash = await call('eth_sendTransaction', { data: JSON.parse(read('artifacts/contracts/Till.sol/Till.json')).bytecode });
      await call('eth_getTransactionByHash', hash);
      await call('eth_coinbase');
      await hardhat.until(/^eth_coinbase$/gm);
      assert.deepEqual(hardhat.output.match(/^(debug_\w+|eth_getTransactionByHash)$/gm), ['eth_getTransactionByHash']);
    });

    test('a project that is not compiled yet gets a chain, and the advice to compile', async (t) => {
      const fresh = projectOf(version);
      t.after(() => fresh.remove());
      assert.match(await fresh.passes(specs('send')), /once the project is compiled/);
    });

    test('the node reads the artifacts of `paths.artifacts`, inside and outside the project', async (t) => {
      const [usual, outside] = [join(project.folder, 'artifacts'), join(temporary(t), 'artifacts')];
      renameSync(usual, outside);
      try {
        cpSync(outside, join(project.folder, 'frontend/src/artifacts'), { recursive: true });
        for (const artifacts of ['frontend/src/artifacts', outside]) {
          const output = await passes([...specs('basics'), '--praline-cov'], { settings: { paths: { artifacts }, mocha: { timeout: 60_000 } } });
          assert.match(output, /^contracts\/Till.sol +[1-9]/m);
          assert.doesNotMatch(output, /Incomplete/);
        }
      } finally {
        renameSync(outside, usual);
      }
    });

    test('a node that does not start fails the test with its reason', async () => {
      for (const [flag, reason] of [['--no-such-flag', /praline cannot start: .*--no-such-flag/], ['--quiet', /--quiet hides/]]) {
        const { code, output } = await project.run(specs('pay'), { settings: { praline: { flags: [flag] } } });
        assert.notEqual(code, 0);
        assert.match(output, reason);
        if (version === 2) assert.doesNotMatch(output, /unexpected error/);
      }
    });

    test('reports add up the workers, and a minimum fails the run', async () => {
      const settings = { mocha: { parallel: true, jobs: 2, timeout: 60_000 }, praline: { minCoverage: 99 } };
      const { code, output } = await project.run([...specs('pay', 'clear'), '--praline-cov', '--praline-gas'], { settings });
      assert.match(output, /2 passing/);
      assert.match(output, /below the minimum of 99 %/);
      assert.equal(code, 1);
      assert.match(output, /^contracts\/Till.sol +\d+\.\d %/m);
      for (const row of [/pay\(uint256\) +2 /, /clear\(\) +1 /]) assert.match(output, row);
      const till = read('lcov.info').split('end_of_record').find((record) => record.includes('SF:contracts/Till.sol'));
      for (const line of ['DA:19,2', 'DA:26,0', 'DA:30,1']) assert.ok(till.split('\n').includes(line), `${line} in ${till}`);
      assert.ok(JSON.parse(read('gas-report.json')).some((row) => row.function === 'pay(uint256)' && row.calls === 2));
    });

    test('a report names its gaps', async (t) => {
      const text = read('contracts/Till.sol');
      t.after(() => writeFileSync(join(project.folder, 'contracts/Till.sol'), text));
      writeFileSync(join(project.folder, 'contracts/Till.sol'), `${text}// More.\n`);
      const { output } = await project.run([...specs('pay'), '--praline-cov']);
      assert.match(output, /Incomplete: `contracts.Till.sol` was edited/);
    });

    test('the node is private, and does not outlive a Hardhat that is killed', async (t) => {
      const hardhat = project.begin(specs('waits'), { settings: { mocha: { timeout: 60_000 }, praline: { flags: ['--networks', 'a=http://127.0.0.1/KEY'] } } });
      t.after(() => hardhat.stop());
      await hardhat.until(/the chain runs at \S+\n/g);
      const nodes = descendants(hardhat.child.pid).filter(({ command }) => command.includes('--ephemeral'));
      assert.equal(nodes.length, 1);
      assert.doesNotMatch(nodes[0].command, /secret|KEY/);
      const url = new URL(/runs at (\S+)/.exec(hardhat.output)[1]);
      const statusAt = async (at) => (await fetch(at, { method: 'POST', body: '{"jsonrpc":"2.0","id":1,"method":"cluster_devKeys"}' })).status;
      assert.deepEqual([await statusAt(url), await statusAt(url.origin)], [200, 404]);
      hardhat.child.kill('SIGKILL');
      await once(hardhat.child, 'close');
      // A process that is not our child has no event.
      while (processes().some(({ id }) => id === nodes[0].id)) await setTimeout(50, null, { signal: t.signal });
    });

    test("the types know the config's key", () => {
      const source = `${version === 2 ? "import 'praline-node/hardhat';" : "import praline from 'praline-node/hardhat';"}
        import type { HardhatUserConfig } from 'hardhat/config';
        export const good: HardhatUserConfig = { ${version === 2 ? '' : 'plugins: [praline],'} praline: { minCoverage: 80 } };
        // @ts-expect-error: flags are a list
        export const bad: HardhatUserConfig = { praline: { flags: '-v' } };`;
      writeFileSync(join(project.folder, 'typed.ts'), source);
      const tsc = new URL('node_modules/typescript/bin/tsc', import.meta.url).pathname;
      const options = ['--noEmit', '--strict', '--skipLibCheck', '--target', 'es2022', '--module', version === 2 ? 'commonjs' : 'nodenext'];
      const { status, stdout } = spawnSync(process.execPath, [tsc, ...options, 'typed.ts'], { cwd: project.folder, encoding: 'utf8' });
      assert.equal(status, 0, stdout);
    });

    if (version === 3) {
      test('Ignition deploys a module', async () => {
        const config = `import ignition from '@nomicfoundation/hardhat-ignition';
          import base from './hardhat.config.js';
          export default { ...base, plugins: [...base.plugins, ignition] };`;
        const module = `import { buildModule } from '@nomicfoundation/hardhat-ignition/modules';
          export default buildModule('Shop', (m) => { const till = m.contract('Till'); m.call(till, 'pay', [15]); return { till }; });`;
        writeFileSync(join(project.folder, 'ignition.config.ts'), config);
        mkdirSync(join(project.folder, 'ignition/modules'), { recursive: true });
        writeFileSync(join(project.folder, 'ignition/modules/shop.js'), module);
        const output = await passes(['--config', 'ignition.config.ts', 'ignition', 'deploy', 'ignition/modules/shop.js']);
        assert.match(output, /paying 15 of tea/);
        assert.match(output, /Shop#Till - 0x5FbDB2315678afecb367f032d93F642f64180aa3/);
      });

      test("the guide's deployment with Ignition goes as printed, and outlives a restart", async (t) => {
        const shell = await shellOf(t, { cwd: project.folder, variables: { HARDHAT_DISABLE_TELEMETRY_PROMPT: 'true' } });
        const config = `import ignition from '@nomicfoundation/hardhat-ignition';
          import base from './hardhat.config.js';
          const solidity = { profiles: { default: base.solidity, production: base.solidity } };
          const paths = { artifacts: 'deployed/artifacts', cache: 'deployed/cache' };
          export default { plugins: [ignition], solidity, paths, networks: { localhost: { type: 'http', url: '${shell.url}' } } };`;
        writeFileSync(join(project.folder, 'guide.config.ts'), config);
        const section = pageOf('hardhat.md').split('\n## ').find((text) => text.startsWith('Deploying'));
        const text = section.replace('npx hardhat', 'node node_modules/hardhat/dist/src/cli.js --config guide.config.ts');
        for (const _ of ['first start', 'restart']) {
          const { node, compared } = await follow(shell, text);
          assert.equal(compared, 1);
          assert.equal((await shell.run('cast block-number --rpc-url $URL')).output, '1\n');
          await node.stop();
        }
      });

      test('one report covers all runners, and says that it omits the tests in Solidity', async (t) => {
        const file = join(project.folder, 'contracts/Till.t.sol');
        t.after(() => rmSync(file));
        writeFileSync(file, 'pragma solidity ^0.8.0; import "./Till.sol"; contract TillTest { function testClear() public { new Till().clear(); } }');
        const output = await passes(['test', '--praline-cov']);
        assert.match(output, /1 solidity/);
        assert.equal(output.match(/^contracts\/Till.sol +\d/gm).length, 1);
        assert.match(output, /Incomplete: tests written in Solidity/);
      });

      test("`--gas-stats` keeps Hardhat's own network, and says so", async () => {
        const output = await passes([...specs('pay'), '--gas-stats']);
        assert.match(output, /praline: the network default stays Hardhat's own/);
        assert.match(output, /\bpay\b.*\b2\b/);
      });
    }
  });
}
