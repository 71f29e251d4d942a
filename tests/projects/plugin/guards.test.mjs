// Tests that Hardhat's server has no rights of its own. tests/clients/guards tries every method.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { freePorts, praline } from '../../clients/lib/serve.mjs';
import { clientOf, startNode } from '../node.mjs';
import { WebSocket, callsAs } from './callers.mjs';
import { projectOf } from './project.mjs';

const KEY = '5c'.repeat(32);
const accounts = [{ privateKey: `0x${KEY}`, balance: `${10n ** 20n}` }];
const REMIX = { origin: 'https://remix.example' };
const both = (outcome) => [outcome, outcome];

for (const version of [2, 3]) {
  describe(`Hardhat ${version}`, () => {
    const project = projectOf(version);
    after(project.remove);

    async function serve(t, flags) {
      const port = await freePorts(1);
      const network = version === 3 ? ['--network', 'default'] : [];
      const program = project.begin(
        ['node', ...network, '--hostname', '127.0.0.1', '--port', `${port}`],
        {
          settings: { network: { accounts }, praline: { flags } },
        },
      );
      t.after(() => program.stop());
      await program.until(/Account #0/g);
      const { call } = clientOf(`http://127.0.0.1:${port}`);
      return { port, program, call, as: (...request) => callsAs(port, ...request) };
    }

    test('pages, names and proxies are judged as at a node', async (t) => {
      const { port, program, call, as } = await serve(t, ['--allow-origin', REMIX.origin]);
      const [account] = await call('eth_accounts');
      assert.deepEqual(await as(REMIX, 'eth_sign', account, '0x'), both('ok'));
      assert.deepEqual(await as({ origin: 'https://other.example' }, 'eth_chainId'), both(403));
      await program.until(/`--allow-origin https:\/\/other\.example`.*`praline\.flags`/g);
      assert.deepEqual(await as({ host: 'rebound.example' }, 'eth_chainId'), both(403));
      await program.until(/`--allowed-hosts rebound\.example`/g);

      const forwarded = { 'x-forwarded-for': '192.0.2.7' };
      assert.deepEqual(await as(forwarded, 'eth_chainId'), both('ok'));
      assert.deepEqual(await as(forwarded, 'eth_sign', account, '0x'), both(4100));
      assert.deepEqual(
        await as({ ...forwarded, 'sec-praline-client': 'local' }, 'eth_sign', account, '0x'),
        both(4100),
      );

      // A page may reset the chain, but may not make the node ask a URL of its choice.
      const { url } = await startNode(t, ['--nodes', '1', '--ephemeral']);
      await call('evm_mine');
      assert.deepEqual(
        await as(REMIX, 'hardhat_reset', { forking: { jsonRpcUrl: url } }),
        both(4100),
      );
      assert.equal(await call('eth_blockNumber'), '0x1');
      assert.deepEqual(await as(REMIX, 'hardhat_reset'), both('ok'));
      assert.equal(await call('eth_blockNumber'), '0x0');

      const socket = new WebSocket(`ws://127.0.0.1:${port}`, { headers: REMIX });
      t.after(() => socket.terminate());
      await once(socket, 'open');
      socket.send(
        JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'eth_subscribe', params: ['newHeads'] }),
      );
      await once(socket, 'message');
      const [[head]] = await Promise.all([once(socket, 'message'), call('evm_mine')]);
      assert.equal(JSON.parse(head).params.result.number, '0x1');
    });

    test('`--anonymous` and tokens apply to the clients of the server', async (t) => {
      const { program, as } = await serve(t, ['--anonymous', 'read']);
      assert.deepEqual(await as({}, 'eth_chainId'), both('ok'));
      for (const method of ['evm_mine', 'hardhat_reset'])
        assert.deepEqual(await as({}, method), both(4100), method);

      const [, url] = /explorer is at (\S+)/.exec(program.output);
      const token = execFileSync(
        praline,
        ['token', 'create', 'ci', '--role', 'cheat', '--url', url],
        { encoding: 'utf8' },
      );
      const holder = { authorization: `Bearer ${token.trim()}` };
      assert.deepEqual(await as(holder, 'evm_mine'), both('ok'));
      execFileSync(praline, ['token', 'revoke', 'ci', '--url', url]);
      assert.deepEqual(await as(holder, 'evm_mine'), both(401));
    });

    test("a script does not get the config's keys from the node", async () => {
      const provider =
        version === 2 ? 'hre.network.provider' : '(await hre.network.create()).provider';
      const script = `import('hardhat').then(async ({ default: hre }) => {
        const provider = ${provider};
        const [account] = await provider.request({ method: 'eth_accounts' });
        console.log('signed', await provider.request({ method: 'eth_sign', params: [account, '0x'] }));
        console.log('keys', JSON.stringify(await provider.request({ method: 'cluster_devKeys' })));
      });`;
      writeFileSync(join(project.folder, 'keys.cjs'), script);
      const output = await project.passes(['run', '--no-compile', 'keys.cjs'], {
        settings: { network: { accounts } },
      });
      assert.match(output, /signed 0x\w{130}\nkeys \[/);
      assert.ok(!output.includes(KEY), output);
    });

    if (version === 2) {
      test('a server that the plugin cannot guard gets a warning', async (t) => {
        const config = `module.exports = require('./hardhat.config.js');
          subtask('node:create-server').setAction(async ({ hostname: address, port }) => ({
            listen: async () => ({ address, port }),
            waitUntilClosed: () => new Promise(() => {}),
          }));`;
        writeFileSync(join(project.folder, 'unknown.config.js'), config);
        const program = project.begin([
          '--config',
          'unknown.config.js',
          'node',
          '--hostname',
          '127.0.0.1',
        ]);
        t.after(() => program.stop());
        await program.until(/praline: the plugin cannot guard the server/g);
      });
    }
  });
}
