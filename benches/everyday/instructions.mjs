// Counts the instructions of everyday operations with valgrind, and fails if one takes 10 % more than in an earlier program.
//
//   PRALINE=PROGRAM node benches/everyday/instructions.mjs [--quick] EARLIER [WORKLOAD…]
//
// Both programs must have the same profile, and run as one node in memory. `--quick` takes a tenth of each size. Timers and the
// order of threads add a little to a count, so a miss is counted once more, and the lower count stands.
// PRALINE_COUNTS: see scripts/test.sh.

import { execFile } from 'node:child_process';
import { appendFileSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { praline } from '../../tests/clients/lib/serve.mjs';
import { withServer } from './server.mjs';
import { rest } from './usage.mjs';
import { choose, titleOf, workloads } from './workloads.mjs';

const FAILING_RATIO = 1.1;
const VALGRIND = ['valgrind', '--tool=callgrind', '--instr-atstart=no', '--callgrind-out-file=counts'];
const FLAGS = ['--nodes', '1', '--ephemeral', '--write-timeout', '60000'];

const { values, positionals } = parseArgs({ options: { quick: { type: 'boolean' } }, allowPositionals: true });
const [earlier, ...names] = positionals;
if (!earlier) {
  console.error('usage: PRALINE=PROGRAM node benches/everyday/instructions.mjs [--quick] EARLIER [WORKLOAD…]');
  process.exit(2);
}
const chosen = choose(names, Object.keys(workloads).filter((name) => workloads[name].counted));

/** @type {(program: string, workload: import('./workloads.mjs').Workload, size: number) => Promise<number>} */
const count = (program, workload, size) =>
  withServer([...VALGRIND, resolve(program), ...FLAGS], async ({ url, pid, folder }) => {
    const options = { env: { ...process.env, TMPDIR: folder }, timeout: 120_000 };
    const control = (/** @type {string[]} */ ...words) => promisify(execFile)('vgdb', [`--pid=${pid}`, ...words], options);
    const work = await workload.prepare(url, size);
    await rest(pid);
    await control('instrumentation', 'on');
    await work();
    await rest(pid);
    await control('dump');
    const total = Number(/^totals: (\d+)/m.exec(readFileSync(join(folder, 'counts.1'), 'utf8'))?.[1]);
    if (!total) throw new Error(`valgrind has counted nothing for ${program}`);
    return total;
  });

console.log('| instructions, millions | earlier | now | ratio |\n| --- | --: | --: | --: |');
let failed = 0;
for (const workload of chosen) {
  const size = Number(workload.counted) / (values.quick ? 10 : 1);
  const before = await count(earlier, workload, size);
  let now = await count(praline, workload, size);
  if (now >= FAILING_RATIO * before) now = Math.min(now, await count(praline, workload, size));
  const isMissed = now >= FAILING_RATIO * before;
  if (isMissed) failed += 1;
  const figures = [before / 1e6, now / 1e6, now / before].map((value) => value.toFixed(2));
  console.log(`| ${titleOf(workload, size)} | ${figures.join(' | ')}${isMissed ? ', **missed**' : ''} |`);
}
if (process.env.PRALINE_COUNTS) appendFileSync(process.env.PRALINE_COUNTS, `instructions ${chosen.length - failed} ${failed} 0\n`);
process.exitCode = failed > 0 ? 1 : 0;
