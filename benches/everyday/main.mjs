// Measures the CPU time of everyday operations on anvil, on one node and with the default command, and prints a Markdown table.
//
//   PRALINE=PROGRAM node benches/everyday/main.mjs [--quick] [--rounds N] [--baseline PROGRAM]
//                                                  [WORKLOAD…]
//
// Each figure is the median of three rounds on new chains, with each server's default output. It
// includes the writes that follow the work, and excludes what the server uses when idle. `--quick`
// takes one round at a tenth of each size. A full run fails if tracing a block that is ten times as
// large costs Praline more than 15 times as much. `--baseline` measures another build by turns,
// and adds the ratios to its CPU time and to its peak memory. Linux only.

import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { foundry, praline } from '../../tests/clients/lib/serve.mjs';
import { withServer } from './server.mjs';
import { peakKib, rest, usage } from './usage.mjs';
import { choose, titleOf } from './workloads.mjs';

const TENFOLD_COST_MAX = 15;
const ANVIL = [foundry('anvil'), '--no-request-size-limit'];

/** Returns a program's commands for one node and for its default cluster. */
const commandsOf = (/** @type {string} */ program) =>
  [['--nodes', '1'], []].map((flags) => [resolve(program), '--write-timeout', '60000', ...flags]);

const { values, positionals } = parseArgs({ options: { quick: { type: 'boolean' }, rounds: { type: 'string' }, baseline: { type: 'string' } }, allowPositionals: true });
const rounds = Number(values.rounds ?? (values.quick ? 1 : 3));
if (!Number.isInteger(rounds) || rounds < 1) {
  console.error('--rounds takes a whole number from 1');
  process.exit(2);
}
const chosen = choose(positionals);
const commands = [ANVIL, ...commandsOf(praline), ...(values.baseline ? commandsOf(values.baseline) : [])];

/** @typedef {{cpuMs: number, peakKib: number}} Cost */

/** @type {Cost} */
const LEFT_OUT = { cpuMs: NaN, peakKib: NaN };

/** @type {(command: string[], workload: import('./workloads.mjs').Workload, size: number) => Promise<Cost>} */
const cost = (command, workload, size) =>
  withServer(command, async ({ url, pid }) => {
    const work = await workload.prepare(url, size);
    await rest(pid);
    const busy = await usage(pid, () => work().then(() => rest(pid)));
    const idle = await usage(pid, () => sleep(1000));
    return { cpuMs: busy.cpuMs - (idle.cpuMs * busy.wallMs) / idle.wallMs, peakKib: peakKib(pid) };
  });

const median = (/** @type {number[]} */ samples) => samples.toSorted((one, other) => one - other)[samples.length >> 1];

/** Formats a figure. A dash stands for one that was left out, or is lost in the variation of an idle server. */
function figure(/** @type {number} */ value) {
  if (!(value > 0)) return '–';
  return value >= 10 ? Math.round(value).toLocaleString('en') : value.toFixed(2);
}

const columns = ['anvil', 'one node', 'default', 'one node ÷ anvil', 'default ÷ anvil', 'default ÷ one node', 'memory: default ÷ one node'];
if (values.baseline) columns.push('one node ÷ baseline', 'default ÷ baseline', 'memory: one node ÷ baseline', 'memory: default ÷ baseline');
console.log(`| CPU, ms | ${columns.join(' | ')} |\n| --- |${' --: |'.repeat(columns.length)}`);
for (const workload of chosen) {
  const rows = [];
  for (const size of workload.sizes.map((full) => (values.quick ? full / 10 : full))) {
    const targets = commands.map((command) => ({ command, samples: /** @type {Cost[]} */ ([]) }));
    for (let round = 0; round < rounds; round += 1) {
      for (const { command, samples } of targets) {
        const isLeftOut = command === ANVIL && size > (workload.anvilMax ?? Infinity);
        const measure = () => cost(command, workload, size);
        // anvil 1.7.1 sometimes loses the transaction that follows a revert. A failure of Praline ends the run.
        samples.push(isLeftOut ? LEFT_OUT : await (command === ANVIL ? measure().catch(measure).catch(measure) : measure()));
      }
    }
    const [anvil, single, cluster, ...baseline] = targets.map(({ samples }) => median(samples.map((sample) => sample.cpuMs)));
    const peaks = targets.slice(1).map(({ samples }) => median(samples.map((sample) => sample.peakKib)));
    const own = [single, cluster];
    const compared = [...own.map((ms) => ms / anvil), cluster / single, peaks[1] / peaks[0], ...baseline.map((ms, index) => own[index] / ms)];
    compared.push(...peaks.slice(own.length).map((kib, index) => peaks[index] / kib));
    console.log(`| ${titleOf(workload, size)} | ${[anvil, ...own, ...compared].map(figure).join(' | ')} |`);
    rows.push(own);
  }
  const [usual, tenfold] = rows;
  if (!tenfold) continue;
  const ratios = tenfold.map((ms, index) => ms / usual[index]);
  // The small block of a quick run costs no more than an idle cluster varies.
  const isMissed = !values.quick && ratios.some((ratio) => ratio <= 0 || ratio > TENFOLD_COST_MAX);
  console.log(`| the ratio of these two, at most ${TENFOLD_COST_MAX}${isMissed ? ', **missed**' : ''} | | ${ratios.map(figure).join(' | ')} | | | | |`);
  if (isMissed) process.exitCode = 1;
}
