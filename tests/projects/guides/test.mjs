// Runs the guides for Foundry, wallets and teams from their own text, and provokes each error of the troubleshooting page.
//
//   node tests/projects/alone.mjs guides/test.mjs

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../clients/lib/serve.mjs';
import { follow, pageOf, shellOf } from './reader.mjs';

/** What the project of `forge init` uses of forge-std, which forge would clone. */
const FORGE_STD = {
  'Script.sol': `interface Vm { function startBroadcast() external; function stopBroadcast() external; }
    abstract contract Script { Vm constant vm = Vm(address(uint160(uint256(keccak256("hevm cheat code"))))); }`,
  'Test.sol': 'abstract contract Test { function assertEq(uint256 a, uint256 b) internal pure { require(a == b); } }',
};

test('the tutorial, whose link opens the failure', async (t) => {
  const shell = await shellOf(t, { variables: { FOUNDRY_SOLC: join(root, 'tests/projects/foundry/solc') } });
  await shell.run('ETH_RPC_URL=$URL');
  const { node, compared } = await follow(shell, pageOf('tutorial.md'));
  assert.equal(compared, 2);
  await node.until(/Debug: /g);
  const page = await fetch(/Debug: (\S+)/.exec(node.output)[1], { headers: { Accept: 'text/html' } });
  assert.match(await page.text(), /<title>/);
});

test('ethers and web3.js', async (t) => {
  const shell = await shellOf(t);
  symlinkSync(join(root, 'tests/clients/node_modules'), join(shell.cwd, 'node_modules'));
  assert.equal((await follow(shell, pageOf('ethers.md'))).compared, 2);
});

test('Foundry', async (t) => {
  const shell = await shellOf(t, { variables: { FOUNDRY_SOLC: join(root, 'tests/projects/foundry/solc') } });
  assert.equal((await shell.run('forge init --offline --no-git .')).code, 0);
  const library = join(shell.cwd, 'lib/forge-std/src');
  mkdirSync(library, { recursive: true });
  for (const [name, text] of Object.entries(FORGE_STD)) writeFileSync(join(library, name), `pragma solidity ^0.8.13;\n${text}`);
  const page = pageOf('foundry.md');
  const { node, compared } = await follow(shell, page);
  assert.equal(compared, 4);
  assert.match(node.output, /deploy Counter/);
  const published = await shell.run(/`(praline publish .*?)`/.exec(page)?.[1] ?? 'false');
  assert.equal(published.code, 0, published.output);
});

test("a wallet's settings work, and so does the cure of a stale nonce", async (t) => {
  const shell = await shellOf(t);
  const page = pageOf('apps.md').split('\n## Connecting wagmi')[0].replace(' --keep-wallets', '');
  const { node, compared } = await follow(shell, page);
  assert.equal(compared, 1);
  const field = (/** @type {string} */ name) => new RegExp(`^\\| ${name} \\| \`(.*)\``, 'm').exec(page)?.[1];
  const [account, url] = [/The account `(\w+)`/.exec(page)?.[1], `--rpc-url ${field('RPC URL')}`];
  assert.match((await shell.run(`cast balance --ether ${account} ${url}`)).output, /^10000\.0+$/m);
  const send = `cast send $ME --private-key ${field('private key')} --chain ${field('chain id')} ${url}`;
  await shell.run(`${send} --async --nonce 1`);
  await node.until(/waits in the pool/g);
  const { output } = await shell.run(`cast rpc anvil_dropAllTransactions ${url}\n${send}\ncast nonce ${account} ${url}`);
  assert.match(output, /\n1\n$/);
});

test('a baseline', async (t) => {
  const shell = await shellOf(t);
  await shell.run('export ETH_RPC_URL=$URL');
  assert.equal((await follow(shell, pageOf('baselines.md'))).compared, 1);
});

test('the service of the compose file deploys once, also after a failed attempt', async (t) => {
  const shell = await shellOf(t);
  const script = /- \|\n(.*?)^volumes:/ms.exec(pageOf('operating.md'))?.[1] ?? '';
  writeFileSync(join(shell.cwd, 'service.sh'), script.replaceAll('$$', () => '$'));
  writeFileSync(join(shell.cwd, 'deploy.sh'), '#!/bin/sh\ncast rpc evm_mine\nexit $CODE\n', { mode: 0o755 });
  await shell.serve(['--data-dir', 'data']);
  await shell.run('export ETH_RPC_URL=$URL');
  assert.equal((await shell.run('CODE=3 sh -e service.sh')).code, 3);
  for (const run of ['first', 'second']) assert.equal((await shell.run('CODE=0 sh -e service.sh')).code, 0, run);
  assert.match((await shell.run('cast rpc baseline_restore && cast block-number')).output, /\["main"\]\n1\n$/);
});

test("a team's chain", async (t) => {
  const shell = await shellOf(t);
  assert.equal((await follow(shell, pageOf('operating.md').split('\n## Three machines')[0])).compared, 3);
  assert.notDeepEqual(readdirSync(join(shell.cwd, 'backups')), []);
  assert.match((await shell.run('cast block-number --rpc-url $RPC')).output, /revoked/);
  // A proxy's header makes this client a stranger.
  const asStranger = async (/** @type {string} */ method) => {
    const request = { method: 'POST', headers: { 'X-Forwarded-For': '192.0.2.1' }, body: JSON.stringify({ jsonrpc: '2.0', id: 1, method }) };
    return /** @type {any} */ (await (await fetch(shell.url, request)).json());
  };
  assert.equal((await asStranger('eth_blockNumber')).result, '0x5');
  assert.equal((await asStranger('evm_mine')).error.code, 4100);
});

const [ALICE, BOB] = ['0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266', `0x${'12'.repeat(20)}`];
const OWN_KEY = `0x${'5c'.repeat(32)}`;
const SEND = `cast send --unlocked --from ${ALICE}`;
/**
 * Commands that provoke each error, at the client or in the node's output. The node's data directory
 * is `chain`. `$FORK` is a fork of its block 1, which holds `OWN_KEY`.
 */
const CAUSES = {
  'Address already in use': 'praline --nodes 1 --port ${URL##*:}',
  'is in use by another praline': 'praline --nodes 1 --port 0 --data-dir chain',
  'was made with': 'praline --nodes 1 --port 0 --data-dir stopped --chain-id 5',
  'execution reverted': `${SEND} --create 0x5f5ffd`,
  'max code size exceeded': `${SEND} --create 0x6160005ff3; ${SEND} --create 0x6160015ff3`,
  'exceeds block gas limit': `${SEND} --gas-limit 30000001 ${BOB}`,
  'insufficient funds': `${SEND} --value 10001ether ${BOB}`,
  'unknown account': `cast rpc eth_sendTransaction '{"from": "${BOB}", "to": "${ALICE}"}'`,
  'nonce too low': `${SEND} ${BOB}; ${SEND} --nonce 0 ${BOB}`,
  'waits in the pool': `${SEND} --async --nonce 70 ${BOB}`,
  'chainId does not match': `cast rpc eth_estimateGas '{"to": "${BOB}", "chainId": "0x539"}'`,
  "is the user's own": `cast rpc eth_sign $(cast wallet address ${OWN_KEY}) 0x00 --rpc-url $FORK --rpc-headers 'X-Forwarded-For: 192.0.2.1'`,
  'This Host is not allowed': "cast rpc eth_chainId --rpc-headers 'Host: chain.example'",
  'This Origin is not allowed': "cast rpc eth_chainId --rpc-headers 'Origin: https://app.example'",
  'the token is unknown, or was revoked': 'cast chain-id --rpc-url $URL/t/praline_0',
  'notifications not supported': 'cast rpc eth_subscribe newHeads',
  'header not found': `cast rpc eth_getBalance ${ALICE} 0x99`,
  'a fork never sends it': `cast rpc eth_call '{"data": "0x5f5ff3"}' 0x0 --rpc-url $FORK`,
  'invalid block range params': `cast rpc evm_mine; cast rpc eth_getLogs '{"fromBlock": "0x1", "toBlock": "0x0"}'`,
  'filter not found': 'cast rpc eth_getFilterChanges 0x99',
  'no slot found': `cast rpc anvil_dealERC20 ${ALICE} ${BOB} 5`,
  "is not after the previous block's timestamp": 'cast rpc evm_mine 5',
  'unknown tracer': `cast rpc debug_traceCall {} latest '{"tracer": "{result() { return 1; }, fault() {}}"}'`,
  'faults are off': 'cast rpc cluster_kill node1',
};

test('each text of the troubleshooting page is that of a real error', async (t) => {
  const texts = [...pageOf('troubleshooting.md').matchAll(/^### `(.*)`$/gm)].map(([, text]) => text);
  assert.deepEqual(texts, Object.keys(CAUSES));
  const shell = await shellOf(t);
  await (await shell.serve(['--nodes', '1', '--data-dir', 'stopped'])).stop();
  const node = await shell.serve(['--nodes', '1', '--data-dir', 'chain']);
  await shell.run('cast rpc evm_mine --rpc-url $URL');
  const fork = await shellOf(t, { variables: { PRALINE_ACCOUNT: `${OWN_KEY},1` } });
  await fork.serve(['--nodes', '1', '--ephemeral', '--fork-url', shell.url]);
  for (const [text, commands] of Object.entries(CAUSES)) {
    await t.test(text, async (step) => {
      const { code, output } = await shell.run(`ETH_RPC_URL=$URL; FORK=${fork.url}; ${commands}`);
      if (text === 'waits in the pool') return node.until(new RegExp(text, 'g'));
      if (text === 'unknown tracer' && code === 0) return step.skip('this build has JavaScript tracers');
      assert.ok(code !== 0 && output.includes(text), output);
    });
  }
});
