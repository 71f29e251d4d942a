// Tests that `hardhat node` serves the chain that its flags and its output are about.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { OF_MAIN_CHAIN, SAVING } from '../../../src/npm/lib/branch-flags.cjs';
import { freePorts, praline, root } from '../../clients/lib/serve.mjs';
import { clientOf, temporary } from '../node.mjs';
import { projectOf } from './project.mjs';

const PAID = `0x${'12'.repeat(20)}`;

test('each flag about stored state either reaches a branch, or has a warning', () => {
  const help = execFileSync(praline, ['--help'], { encoding: 'utf8' });
  const flags = /^State:\n(.*?)^\w/ms.exec(help)[1].match(/(?<=^ {2}(?:-\w,| {3}) )--[\w-]+/gm);
  const inherited = ['--restore', '--ephemeral', '--import-chain', '--config-out', '--load-state'];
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

for (const version of [2, 3]) {
  describe(`Hardhat ${version}`, () => {
    const project = projectOf(version);
    after(project.remove);

    async function serve(t, settings, { port, env } = {}) {
      port ??= await freePorts(1);
      const network = version === 3 && settings.network ? ['--network', 'default'] : [];
      const program = project.begin(
        ['node', ...network, '--hostname', '127.0.0.1', '--port', `${port}`],
        { settings, env },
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
