// Finds a wrong fee in an internal function, with the call tree of the page and with `praline trace`.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { encodeFunctionData } from 'viem';
import { freePorts, praline, start } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';
import { compile, writeProject } from './project.mjs';

const folder = mkdtempSync(join(tmpdir(), 'praline-page-steps-'));
const artifacts = compile('Fees.sol', { optimizer: { enabled: true } });
let browser, page, problems, program, node, swapped, refused;

const shows = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();

before(async () => {
  const port = await freePorts(1);
  program = start(praline, ['--nodes', '1', '--port', `${port}`, '--ephemeral', '--artifacts', writeProject(folder, artifacts)], { cwd: folder });
  await program.until(/Listening on /g);
  node = `http://127.0.0.1:${port}`;
  const send = (tx) => rpc(node, 'eth_sendTransactionSync', { from: '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266', gas: '0x600000', ...tx });
  const { contractAddress: to } = await send({ data: artifacts.Pool.bytecode.object });
  const swap = async (least) => (await send({ to, data: encodeFunctionData({ abi: artifacts.Pool.abi, functionName: 'swap', args: [625n * 10n ** 14n, least] }) })).transactionHash;
  [swapped, refused] = [await swap(0n), await swap(62_321_875_000_000_000n)];
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

after(async () => {
  await browser?.close();
  await program?.stop();
  rmSync(folder, { recursive: true, force: true });
  assert.deepEqual(problems, []);
});

test('keys lead to the internal function with the bug, and its URL opens it again', async () => {
  await page.goto(`${node}#/tx/${swapped}`);
  await shows('.trace .log', 'balanceBefore 2_500_000_000, got 0.0623125e18');
  assert.equal(await page.locator('.trace .write').count(), 0, 'functions start collapsed');
  const steps = [['i', 'Pool.swap'], ['i', 'Pool.lock'], ['i', 'locked: false → true'], ['o', 'Pool.lock'], ['n', 'feeOf'], ['n', '_settle'], ['p', 'feeOf'], ['i', '_rebate']];
  for (const [key, row] of steps) {
    await page.keyboard.press(key);
    await shows('.trace [aria-current]', row);
  }
  await page.reload();
  await shows('.trace [aria-current]', 'Fees._rebate(trader Account 0, fee 0.0001875e18) 0');
  await shows('.step .run', '(rebateBps / 10_000) * fee');
  assert.equal(await page.locator('.step .run', { hasText: 'return 0' }).count(), 0);
});

test('the way to a failure is open, and a string in memory has its value', async () => {
  await page.goto(`${node}#/tx/${refused}`);
  await shows('.failure', 'Slippage(got 0.0623125e18, least 0.062321875e18)');
  await shows('.trace .write', 'owed[Account 0]: 0.0623125e18 → 0.124625e18 undone');
  await page.locator('.trace .internal.failed b').click();
  await shows('.trace [aria-current]', 'note swap');
});

test('the command prints the same tree, in the order in which it happened', async () => {
  const trace = (...flags) => execFileSync(praline, ['trace', swapped, '--url', node, ...flags], { encoding: 'utf8' });
  const tree = JSON.parse(trace('--json'));
  assert.deepEqual(tree, await rpc(node, 'debug_callTree', swapped));
  assert.equal(tree.rows.map(({ depth, kind }) => `${depth} ${kind}`).join(), '0 call,1 modifier,2 write,1 call,2 function,1 function,2 write,2 event,1 modifier,2 write');
  assert.ok(tree.rows.at(-2).gas >= 100, 'the rest of the modifier pays for its write');
  assert.match(execFileSync(praline, ['trace', refused, '--url', node], { encoding: 'utf8' }), /\nreverted with Slippage.*\n +at Pool/);
  assert.match(trace(), /\d+ {2}│ │ Fees::_rebate\(trader: Account 0, fee: 187500000000000\) → 0 {2}Fees.sol:9\n/);
});
