// Counts the instructions, task polls, allocations and clock reads of everyday operations with
// valgrind, and fails if one takes 10 % more than in an earlier program.
//
//   PRALINE=PROGRAM node benches/everyday/instructions.mjs [--quick] EARLIER [WORKLOAD…]
//
// Both programs must have the same profile and their symbols. They run as one node in memory, and
// for small writes also as the default command. `--quick` takes a tenth of each size. Timers and
// the order of threads add a little to a count, so a miss is counted once more, and the lower count
// stands. PRALINE_COUNTS: see scripts/test.sh.

import { execFile } from 'node:child_process';
import { appendFileSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { praline } from '../../tests/clients/lib/serve.mjs';
import { KINDS, countsIn } from './callgrind.mjs';
import { withServer } from './server.mjs';
import { rest } from './usage.mjs';
import { choose, titleOf, workloads } from './workloads.mjs';

const FAILING_RATIO = 1.1;
/** A printed failure may pay this much for its explanation. Only its instructions are judged. */
const EXPLAINED_RATIO = 1.25;
const VALGRIND = ['valgrind', '--tool=callgrind', '--instr-atstart=no', '--compress-strings=no', '--callgrind-out-file=counts'];
/** Timers add a number of calls that depends on how long valgrind takes. */
const TIMER_CALLS = 1000;
const ONE_NODE = ['--nodes', '1', '--ephemeral', '--quiet'];
const DEFAULT = ['--config', join(import.meta.dirname, 'slow-timers.toml')];
/** @type {[label: string, flags: string[], only?: string[]][]} */
const SETUPS = [
  ['one node', ONE_NODE],
  ['one node, printing', ONE_NODE.slice(0, -1), ['calls', 'failed-calls', 'failed-loops', 'failed-sends', 'failed-estimates']],
  ['default, quiet', [...DEFAULT, '--quiet'], ['single-cheats', 'transfers']],
  ['default', DEFAULT, ['transfers', 'snapshots']],
];

const { values, positionals } = parseArgs({ options: { quick: { type: 'boolean' } }, allowPositionals: true });
const [earlier, ...names] = positionals;
if (!earlier) {
  console.error('usage: PRALINE=PROGRAM node benches/everyday/instructions.mjs [--quick] EARLIER [WORKLOAD…]');
  process.exit(2);
}
const chosen = choose(names, Object.keys(workloads).filter((name) => workloads[name].counted));

/** @type {(command: string[], workload: import('./workloads.mjs').Workload, size: number) => Promise<number[]>} */
const count = ([program, ...flags], workload, size) =>
  withServer([...VALGRIND, resolve(program), ...flags, '--write-timeout', '60000'], async ({ url, pid, folder }) => {
    const options = { env: { ...process.env, TMPDIR: folder }, timeout: 120_000 };
    const control = (/** @type {string[]} */ ...words) => promisify(execFile)('vgdb', [`--pid=${pid}`, ...words], options);
    const work = await workload.prepare(url, size);
    await rest(pid);
    await control('instrumentation', 'on');
    await work();
    await rest(pid);
    await control('dump');
    return countsIn(readFileSync(join(folder, 'counts.1'), 'utf8'));
  });

console.log(`| for each of N: earlier, now and their ratio | | ${KINDS.join(' | ')} |\n| --- | --- |${' --: |'.repeat(KINDS.length)}`);
let [passed, failed] = [0, 0];
for (const [label, flags, only] of SETUPS) {
  for (const workload of chosen.filter((one) => only?.some((name) => workloads[name] === one) ?? true)) {
    const size = Number(workload.counted) / (values.quick ? 10 : 1);
    const before = await count([earlier, ...flags], workload, size);
    const isExplained = !flags.includes('--quiet') && workload.title.includes('fail');
    const isMissed = (/** @type {number} */ value, /** @type {number} */ kind) =>
      isExplained ? kind === 0 && value >= EXPLAINED_RATIO * before[kind] : value >= FAILING_RATIO * before[kind] + TIMER_CALLS;
    let now = await count([praline, ...flags], workload, size);
    if (now.some(isMissed)) now = (await count([praline, ...flags], workload, size)).map((value, kind) => Math.min(value, now[kind]));
    if (now.some(isMissed)) failed += 1;
    else passed += 1;
    const each = (/** @type {number} */ value) => (value / size).toLocaleString('en', { maximumSignificantDigits: 3 });
    const cells = now.map((value, kind) => `${each(before[kind])}; ${each(value)}; ${(value / before[kind]).toFixed(3)}${isMissed(value, kind) ? ', **missed**' : ''}`);
    console.log(`| ${titleOf(workload, size)} | ${label} | ${cells.join(' | ')} |`);
  }
}
if (process.env.PRALINE_COUNTS) appendFileSync(process.env.PRALINE_COUNTS, `instructions ${passed} ${failed} 0\n`);
process.exitCode = failed > 0 ? 1 : 0;
