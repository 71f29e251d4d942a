// Runs test files of this folder that start their own nodes:
//
//   node tests/projects/alone.mjs FILE…
//
// PRALINE_COUNTS: a file to which a line `drop-in PASSED FAILED SKIPPED` is added. Exits with 1 if a test failed or none was run.

import { spawnSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';

const args = ['--test', '--test-concurrency=1', '--test-reporter=spec', '--test-timeout=1800000', ...process.argv.slice(2)];
const { status, stdout } = spawnSync(process.execPath, args, { cwd: new URL('.', import.meta.url), encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
process.stdout.write(stdout);
const [passed, failed, skipped] = ['pass', 'fail', 'skipped'].map((word) => Number(new RegExp(`^\\W*${word} (\\d+)`, 'm').exec(stdout)?.[1] ?? 0));
if (process.env.PRALINE_COUNTS) appendFileSync(process.env.PRALINE_COUNTS, `drop-in ${passed} ${failed} ${skipped}\n`);
process.exit(status === 0 && passed > 0 ? 0 : 1);
