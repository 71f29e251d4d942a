/** A headless Chromium: `CHROMIUM`, or the system's. Whatever goes wrong on a page is collected in `problems`. */

import { chromium } from 'playwright-core';
import { chromiumPath } from '../lib/chromium.mjs';

export const openBrowser = (...args) => chromium.launch({ executablePath: chromiumPath(), args: ['--no-sandbox', ...args] });

export async function openPage(browser, options) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 }, ...options });
  const problems = [];
  page.setDefaultTimeout(20_000);
  page.on('pageerror', (error) => problems.push(error.stack));
  // A node that was killed on purpose does not answer.
  page.on('console', (message) => message.type() === 'error' && !/ERR_CONNECTION|Failed to load resource/.test(message.text()) && problems.push(message.text()));
  page.on('dialog', (dialog) => problems.push(`a script ran: ${dialog.message()}`) && dialog.dismiss());
  return { page, problems };
}

export async function rpc(url, method, ...params) {
  const response = await fetch(url, { method: 'POST', body: JSON.stringify({ jsonrpc: '2.0', id: 0, method, params }) });
  const { result, error } = await response.json();
  if (error) throw new Error(`${method}: ${error.message}`);
  return result;
}
