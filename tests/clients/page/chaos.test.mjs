// The page shows each chaos URL with its journal.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serve } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';

test('a chaos URL appears with its faults, whose parameters stay text', async (context) => {
  const { urls: [node], stop } = await serve('one');
  context.after(stop);
  const browser = await openBrowser();
  context.after(() => browser.close());
  const { page, problems } = await openPage(browser);
  await page.goto(`${node}/#/faults`);
  const section = page.locator('section.chaos');
  await section.getByText('chaos_create').waitFor();

  await rpc(node, 'chaos_create', { name: 'quiet', profile: 'geth' });
  const { url } = await rpc(node, 'chaos_create', { name: 'shaky', errors: 1, seed: 7 });
  await assert.rejects(rpc(url, 'web3_sha3', '<img src=x>'), /unavailable/);
  await section.getByText('quiet has had no fault yet').waitFor();
  await section.getByRole('row').filter({ hasText: url }).getByRole('button', { name: 'Journal' }).click();
  await section.getByText('web3_sha3 ["<img src=x>"]').waitFor();
  assert.deepEqual(problems, []);
});
