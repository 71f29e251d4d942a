// Tests the page that nodes serve, in headless Chromium against real nodes, with node's test runner:
//
//   node tests/clients/page/run.mjs [NAME…]
//
// Needs `npm ci` in the folder above, `node tests/projects/install.mjs`, nginx on the PATH, and a Chromium (`apt-get install chromium`, or CHROMIUM names one). Environment:
// PRALINE: the program (default: target/debug/praline). PRALINE_COUNTS: see lib/runner.mjs. Exits with 1 if a test failed or
// none was run.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runFolder } from '../lib/runner.mjs';
import { freePorts, praline, start } from '../lib/serve.mjs';

const folder = mkdtempSync(join(tmpdir(), 'praline-page-'));
const port = await freePorts(3);
const cluster = start(praline, ['--port', `${port}`, '--allow-faults', '--data-dir', join(folder, 'data')], { cwd: folder });
await cluster.until(/Listening on /g, 3);

const env = { PRALINE_PAGE: `http://127.0.0.1:${port}` };
const here = fileURLToPath(new URL('.', import.meta.url));
const code = await runFolder(here, 'page', { wanted: process.argv.slice(2), env });
if (code) console.error(`--- what the nodes printed, at the end:\n${cluster.output.slice(-1500)}`);
await cluster.stop();
rmSync(folder, { recursive: true, force: true });
process.exit(code);
