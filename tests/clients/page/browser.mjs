/** A headless Chromium: `CHROMIUM`, or the system's. Whatever goes wrong on a page is collected in `problems`. */

import { existsSync } from 'node:fs';
import { chromium } from 'playwright-core';

const PLACES = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];

export function chromiumPath() {
  const path = process.env.CHROMIUM ?? PLACES.find(existsSync);
  if (!path) throw new Error('there is no Chromium: apt-get install chromium, or name one with CHROMIUM');
  return path;
}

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
