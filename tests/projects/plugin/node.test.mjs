// Tests that `hardhat node` serves the chain that its flags and its output are about.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, describe, test } from 'node:test';
import { OF_MAIN_CHAIN, SAVING } from '../../../src/npm/lib/branch-flags.cjs';
import { freePorts, praline, root } from '../../clients/lib/serve.mjs';
import { pageOf } from '../guides/reader.mjs';
import { clientOf, startNode, temporary } from '../node.mjs';
import { projectOf } from './project.mjs';

const PAID = `0x${'12'.repeat(20)}`;

test('each flag about stored state either reaches a branch, or has a warning', () => {
  const help = execFileSync(praline, ['--help'], { encoding: 'utf8' });
  const flags = /^State:\n(.*?)^\w/ms.exec(help)[1].match(/(?<=^ {2}(?:-\w,| {3}) )--[\w-]+/gm);
  const inherited = ['--restore', '--ephemeral', '--import-chain', '--config-out', '--load-state', '--drop-fork'];
  const python = readFileSync(join(root, 'src/python/praline_node/_plugin.py'), 'utf8');

  assert.deepEqual(
    flags.filter((flag) => ![...SAVING, ...OF_MAIN_CHAIN].includes(flag)),
    inherited,
  );
  assert.deepEqual(
    flags.filter((flag) => !python.includes(`"${flag.slice(2).replaceAll('-', '_')}"`)),
    inherited,
  );
});

/** By version: adds a tool that deploys, and returns the guide's flags for it or its command. */
const DEPLOYERS = {
  2({ folder }, guide) {
    // Through a link, hardhat-deploy would find Hardhat 3.
    const installed = join(root, 'tests/projects/plugin/node_modules');
    cpSync(join(installed, 'hardhat-deploy'), join(folder, 'tool/deploy'), { recursive: true });
    symlinkSync(installed, join(folder, 'tool/node_modules'));

    const config = `require('./tool/deploy');
      module.exports = { ...require('./hardhat.config.js'), praline: { flags: JSON.parse(process.env.FLAGS) } };`;
    const script = `module.exports = async ({ deployments, getUnnamedAccounts }) =>
      void (await deployments.deploy('Till', { from: (await getUnnamedAccounts())[0] }));`;
    writeFileSync(join(folder, 'kept.config.js'), config);
    mkdirSync(join(folder, 'deploy'));
    writeFileSync(join(folder, 'deploy/till.js'), script);
    return { args: [/`npx hardhat node (--\S+)`/.exec(guide)[1]] };
  },

  3({ folder, passes }, guide, port) {
    const config = `import ignition from '@nomicfoundation/hardhat-ignition';
      import base from './hardhat.config.js';
      export default {
        plugins: [...base.plugins, ignition],
        solidity: { profiles: { default: base.solidity, production: base.solidity } },
        networks: { localhost: { type: 'http', url: 'http://127.0.0.1:${port}' } },
        praline: { flags: JSON.parse(process.env.FLAGS ?? '[]') },
      };`;
    writeFileSync(join(folder, 'kept.config.js'), config);
    const [module, file] = /\/\/ (ignition\/\S+).*?(?=```)/s.exec(guide);
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), module);
    const command = /npx hardhat (ignition .*)/.exec(guide)[1].split(' ');
    return { args: [], deploy: () => passes(['--config', 'kept.config.js', ...command]) };
  },
};

for (const version of [2, 3]) {
  describe(`Hardhat ${version}`, () => {
    const project = projectOf(version);
    after(project.remove);

    async function serve(t, settings, { port, env, args = [], isOwn } = {}) {
      port ??= await freePorts(1);
      const network = version === 3 && settings.network ? ['--network', 'default'] : [];
      const program = project.begin(
        ['node', ...network, '--hostname', '127.0.0.1', '--port', `${port}`, ...args],
        { settings, env, isOwn },
      );
      t.after(() => program.stop());
      await program.until(/Account #19/g);
      return { ...clientOf(`http://127.0.0.1:${port}`), program };
    }

    for (const flags of [
      ['--state', 'chain.json'],
      ['--data-dir', 'chain'],
    ]) {
      test(`${flags[0]} keeps the chain, and tests leave it alone`, async (t) => {
        const settings = { praline: { flags } };
        for (const balance of ['0x1', '0x2']) {
          const { call, program } = await serve(t, settings);
          await call('eth_sendTransaction', { to: PAID, value: '0x1' });
          assert.equal(await call('eth_getBalance', PAID, 'latest'), balance);
          assert.equal(await call('eth_blockNumber'), balance);
          if (balance === '0x1') {
            assert.match(
              await project.passes(['test', '--no-compile', 'specs/send.cjs'], { settings }),
              /only `hardhat node` saves/,
            );
          }
          program.child.kill('SIGINT');
          await program.ended;
        }
      });
    }

    test('--keep-wallets continues above the previous block', async (t) => {
      const same = { port: await freePorts(1), env: { XDG_STATE_HOME: temporary(t) } };
      for (const head of ['0x0', '0xb']) {
        const { call, program } = await serve(t, { praline: { flags: ['--keep-wallets'] } }, same);
        assert.equal(await call('eth_blockNumber'), head);
        await call('hardhat_mine', '0xa');
        await program.stop();
      }
    });

    test('--port gives the chain an address that tests leave alone', async (t) => {
      const port = await freePorts(2);
      const settings = { praline: { flags: ['--port', `${port + 1}`] } };
      const { call } = await serve(t, settings, { port });
      assert.match(
        await project.passes(['test', 'specs/send.cjs'], { settings }),
        /only `hardhat node` uses `--port`/,
      );

      await call('hardhat_reset');
      await call('eth_sendTransaction', { to: PAID, value: '0x1' });
      const direct = clientOf(`http://127.0.0.1:${port + 1}`);
      assert.equal(await direct.call('eth_getBalance', PAID, 'latest'), '0x1');
    });

    test('a reset is refused while the chain has a baseline', async (t) => {
      const refusals = [];
      // Without a flag, the plugin replaces the node instead of asking it.
      for (const flags of [[], ['--data-dir', temporary(t)]]) {
        const { call, program } = await serve(t, { praline: { flags } });
        await call('hardhat_mine', '0xb');
        await call('baseline_save');
        refusals.push(await call('hardhat_reset').catch(({ code, message }) => ({ code, message })));
        assert.equal((await call('baseline_get')).blockNumber, 11);

        await call('baseline_drop');
        await call('hardhat_reset');
        assert.equal(await call('eth_blockNumber'), '0x0');
        await program.stop();
      }
      assert.match(refusals[0].message, /would remove the baseline at block 11;/);
      assert.deepEqual(refusals[0], refusals[1]);
    });

    test('a reset leaves the baseline of a named chain alone', async (t) => {
      const { call } = await serve(t, {});
      const named = clientOf((await call('chain_create', { name: 'other' })).url);
      await named.call('baseline_save');
      await call('hardhat_reset');
      assert.equal((await named.call('baseline_get')).blockNumber, 0);
    });

    test('each printed link opens, with and without a port', async (t) => {
      const port = await freePorts(2);
      for (const flags of [[], ['--port', `${port + 1}`]]) {
        const { call, program } = await serve(t, { praline: { flags } }, { port });
        await assert.rejects(call('eth_sendTransaction', { data: '0x5f5ffd', gas: '0x20000' }));
        await program.until(/Debug: \S+\n/g);
        for (const link of program.output.match(/(?<=Debug: |explorer is at )\S+/g)) {
          const page = await fetch(link, { headers: { accept: 'text/html' } });
          assert.match(await page.text(), /<html/, link);
        }
        await program.stop();
      }
    });

    if (version === 2) {
      test("a fork opens a directory that was made without the config's plain chain", async (t) => {
        const upstream = await startNode(t, ['--nodes', '1', '--ephemeral']);
        const forking = { url: upstream.url };
        const flags = ['--data-dir', temporary(t)];

        // The first start has the node's defaults, with which 0.9 made the directory of any fork.
        for (const [chainId, head] of [
          [31337, '0x1'],
          [99, '0x2'],
        ]) {
          const settings = { network: { forking, chainId }, praline: { flags } };
          const { call, program } = await serve(t, settings);
          await call('evm_mine');
          assert.equal(await call('eth_blockNumber'), head);
          await program.stop();
          // That version recorded no flags either.
          rmSync(join(flags[1], 'node1/first-start.json'), { force: true });
        }
      });

      test("a reset to or from a fork has Hardhat's effects, with and without flags", async (t) => {
        const other = ['--hardfork', 'cancun', '--chain-id', '77', '--no-create2'];
        const upstream = await startNode(t, ['--nodes', '1', '--ephemeral', ...other]);
        await upstream.call('anvil_mine', '0x3');
        const network = {
          chainId: 99,
          hardfork: 'shanghai',
          blockGasLimit: 20_000_000,
          initialBaseFeePerGas: 700,
          initialDate: '2021-06-01',
        };
        const toFork = { forking: { jsonRpcUrl: upstream.url, blockNumber: 1 } };

        async function factsOf(forking, flags, isOwn) {
          const settings = { network: { ...network, forking }, praline: { flags } };
          const { call, program } = await serve(t, settings, { isOwn });
          const facts = [];
          for (const reset of [toFork, {}]) {
            await call('hardhat_reset', reset);
            await call('evm_mine');
            const block = await call('eth_getBlockByNumber', 'latest', false);
            const { number, gasLimit, baseFeePerGas, blobGasUsed } = block;
            const year = new Date(block.timestamp * 1000).getUTCFullYear();
            facts.push(await call('eth_chainId'), await call('net_version'));
            facts.push({ number, gasLimit, baseFeePerGas, blobGasUsed, year });
          }
          if (flags.length > 0) {
            const withHeaders = { forking: { ...toFork.forking, httpHeaders: { key: 'new' } } };
            await assert.rejects(call('hardhat_reset', withHeaders), /cannot change `httpHeaders`/);
          }
          await program.stop();
          assert.doesNotMatch(program.output, /not applied/);
          return facts;
        }

        const forked = { ...network, forking: { url: upstream.url } };
        const { program } = await serve(t, {
          network: forked,
          praline: { flags: ['--number', '5'] },
        });
        await program.until(/not applied.*: `--number`\n/g);
        await program.stop();

        for (const forking of [undefined, { url: upstream.url, blockNumber: 2 }]) {
          const wanted = await factsOf(forking, [], true);
          for (const flags of [[], ['--state', join(temporary(t), 'chain.json')]]) {
            assert.deepEqual(await factsOf(forking, flags), wanted);
          }
        }
      });
    }

    test("the guide's kept chain keeps its deployment", async (t) => {
      const guide = pageOf('hardhat.md');
      const flags = JSON.parse(/`praline: { flags: (.*?) }`/.exec(guide)[1].replaceAll("'", '"'));
      const port = await freePorts(1);
      const kept = projectOf(version);
      t.after(kept.remove);
      const { args, deploy } = DEPLOYERS[version](kept, guide, port);

      for (const _ of ['first start', 'restart']) {
        const node = kept.begin(
          [
            '--config',
            'kept.config.js',
            'node',
            '--hostname',
            '127.0.0.1',
            '--port',
            `${port}`,
            ...args,
          ],
          { env: { FLAGS: JSON.stringify(flags) } },
        );
        t.after(() => node.stop());
        await node.until(/Account #19/g, 1, 180_000);
        await deploy?.();
        assert.equal(await clientOf(`http://127.0.0.1:${port}`).call('eth_blockNumber'), '0x1');
        await node.stop();
      }
    });

    test('each printed block exists, and the explorer is served', async (t) => {
      const { call, program } = await serve(t, {
        network: { mining: { auto: true, interval: 1000 } },
      });
      await program.until(/Block Hash: \w+\n/g, 4);
      for (const hash of program.output.match(/(?<=Block Hash: )\w+(?=\n)/g)) {
        assert.equal((await call('eth_getBlockByHash', hash, false)).hash, hash);
      }
      const page = await fetch(/explorer is at (\S+)/.exec(program.output)[1], {
        headers: { accept: 'text/html' },
      });
      assert.match(await page.text(), /<html/);
    });
  });
}
