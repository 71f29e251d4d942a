// Lives through a month of a team's chain as fast as it goes, prints Markdown tables, and fails if a floor is missed.
//
//   PRALINE=PROGRAM node benches/month/main.mjs [--days 30] [--blocks 86400] [--idle-seconds 120] [--no-anvil] [--short] [--loops]
//
// Three processes keep a day of history, and build each block. A day has transactions, reverts, snapshots that are dropped a day
// later, branches that are forgotten, and a `kill -9` under load; the members take turns. Figures are those of the largest member.
// A machine's speed drifts, so the floors of times compare the old chain with a young one at the end, by turns.
//
// `--short` is a test of some seconds. It judges bytes on disk and counts, and only prints times and memory.
// The long form ends with loops that replace one thing again and again; `--loops` runs them alone.

import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { loops } from './loops.mjs';
import { startAlone, startAnvil, startCluster } from './processes.mjs';
import { Team } from './team.mjs';

/** @typedef {import('./processes.mjs').Server} Server */

/** The floor: how many times as much the last day may take as the base day, and a node beside idle branches as one without. */
const RATIO_MAX = 1.2;
const BASE_DAY = 3;
const IDLE_BRANCHES = 100;
/** Their block time. With a longer one, a few pages of the file would decide a short run. */
const IDLE_INTERVAL_MS = 20;
/** The blocks after which system contracts reuse their slots (EIP-4788, EIP-2935). */
const RING_BLOCKS = 8191;
/** The transfers around a kill. */
const RACING = 10;
/** The turns of the old and the young chain. */
const TURNS = 15;
/** The time in which a node writes its chain's file, with a margin. */
const FLUSH_MS = 1200;
/** The memory after which anvil is stopped, MiB. It grows with each day, and would exhaust the machine's. */
const ANVIL_MIB_MAX = 1536;

const text = /** @type {const} */ ({ type: 'string' });
const flag = /** @type {const} */ ({ type: 'boolean' });
const { values } = parseArgs({ options: { days: text, blocks: text, 'idle-seconds': text, 'no-anvil': flag, short: flag, loops: flag } });
const form = values.short
  ? { days: 6, blocks: 600, idleSeconds: 13, parts: 3, transfers: 5 }
  : { days: 30, blocks: 86_400, idleSeconds: 120, parts: 24, transfers: 201 };
const days = Number(values.days ?? form.days);
const blocks = Number(values.blocks ?? form.blocks);
const idleSeconds = Number(values['idle-seconds'] ?? form.idleSeconds);
if (![days, blocks, idleSeconds].every(Number.isSafeInteger) || days <= BASE_DAY || blocks < 300 || idleSeconds < 1) {
  console.error(`--days is above ${BASE_DAY}, --blocks at least 300, and --idle-seconds at least 1`);
  process.exit(2);
}

const median = (/** @type {number[]} */ list) => list.toSorted((one, other) => one - other)[Math.floor(list.length / 2)];
const shown = (/** @type {number} */ number) => (number >= 100 ? Math.round(number).toLocaleString('en') : `${Number(number.toPrecision(3))}`);
const mib = (/** @type {number} */ bytes) => bytes / 2 ** 20;
const row = (/** @type {(string | number)[]} */ cells) => console.log(`| ${cells.map((cell) => (typeof cell === 'number' ? shown(cell) : cell)).join(' | ')} |`);

/**
 * Returns the median of a time that is measured several times in a row.
 * @param {number} count
 * @param {() => Promise<number>} measure
 */
async function medianOf(count, measure) {
  const samples = [];
  while (samples.length < count) samples.push(await measure());
  return median(samples);
}

/**
 * Kills a member while a team writes, and returns the milliseconds from its start until it serves the newest block.
 * @param {Team} team
 * @param {Server} victim
 * @param {Server} survivor
 */
async function crash(team, victim, survivor) {
  await team.pay(victim);
  const writing = medianOf(RACING - 1, () => team.pay(survivor));
  await victim.kill();
  await writing;
  const began = performance.now();
  await victim.start();
  return performance.now() - began;
}

/** Returns anvil's memory on each day of the same work, without branches and kills. */
async function anvilMemory() {
  const [anvil, team] = [await startAnvil(blocks), new Team()];
  /** @type {number[]} */
  const memory = [];
  await team.begin(anvil);
  while (memory.length < days && (memory.at(-1) ?? 0) < ANVIL_MIB_MAX) {
    for (let part = 0; part < form.parts; part += 1) await team.work(anvil, Math.floor(blocks / form.parts));
    await medianOf(form.transfers, () => team.pay(anvil));
    memory.push(mib(anvil.memoryBytes()));
  }
  await anvil.kill();
  return memory;
}

/**
 * Lives through one day, and returns its figures.
 * @param {Server[]} members
 * @param {Team} team
 * @param {number} day
 */
async function live(members, team, day) {
  const [victim, survivor] = [members[day % 3], members[(day + 1) % 3]];
  const snapshots = [];
  for (let part = 0; part < form.parts; part += 1) {
    // The branch ends with its node.
    await victim.call('branch_create', { ttl: 0 });
    snapshots.push(await team.work(members[part % 3], Math.floor(blocks / form.parts)));
  }
  await survivor.call('evm_dropSnapshot', snapshots[0], { before: true });
  await sleep(FLUSH_MS);
  const largest = (/** @type {(member: Server) => number} */ figure) => Math.max(...members.map(figure));
  const memory = mib(largest((member) => member.memoryBytes()));
  const transfer = await medianOf(form.transfers, () => team.pay(survivor));
  const restart = await crash(team, victim, survivor);
  const lost = await team.lost(members, RACING);
  const isPruned = async () => {
    const status = await survivor.call('cluster_status');
    return status.head.number - status.firstBlock < RATIO_MAX * blocks;
  };
  // The leader prunes by the clock. A node that does not has missed its floor by then.
  for (let waits = 0; waits < 10 && !(await isPruned()); waits += 1) await sleep(FLUSH_MS);
  const statuses = await Promise.all(members.map((member) => member.call('cluster_status')));
  return {
    disk: mib(largest((member) => member.diskBytes())),
    file: mib(largest((member) => member.diskBytes('chain.redb'))),
    kept: Math.max(...statuses.map((status) => status.head.number - status.firstBlock + 1)),
    snapshots: statuses[0].snapshots,
    memory,
    restart,
    transfer,
    lost,
  };
}

async function found() {
  // What is bounded must reach its bound before the base day, also if a day is short: the log, which has an entry for each
  // block, and the state, to which each block adds slots from Cancun on.
  const hardfork = blocks < RING_BLOCKS ? 'shanghai' : 'latest';
  const [members, team] = [await startCluster(blocks, Math.min(16_000, Math.floor(blocks / 5)), hardfork), new Team()];
  await team.begin(members[0]);
  return { members, team };
}

/**
 * Returns the median times of a restart and of a transfer, on a chain of the base day's age and on an old one.
 * @param {{members: Server[], team: Team}} old
 */
async function besideYoung(old) {
  const young = await found();
  for (let day = 1; day <= BASE_DAY; day += 1) await live(young.members, young.team, day);
  const chains = [young, old].map((chain) => ({ ...chain, restarts: /** @type {number[]} */ ([]), transfers: /** @type {number[]} */ ([]) }));
  for (let turn = 0; turn < TURNS; turn += 1) {
    for (const { members, team, restarts, transfers } of chains) {
      const [victim, survivor] = [members[turn % 3], members[(turn + 1) % 3]];
      transfers.push(await medianOf(form.transfers, () => team.pay(survivor)));
      restarts.push(await crash(team, victim, survivor));
    }
  }
  await Promise.all(young.members.map((member) => member.kill()));
  return chains.map(({ restarts, transfers }) => ({ restart: median(restarts), transfer: median(transfers) }));
}

/** @param {number[]} anvil Its memory on each day, if it was measured. */
async function month(anvil) {
  const { members, team } = await found();
  row(['day', 'disk, MiB', 'of it `chain.redb`', 'kept blocks', 'memory, MiB', "anvil's", 'restart, ms', 'transfer, ms']);
  row(Array(8).fill('--:'));
  const all = [];
  for (let day = 1; day <= days; day += 1) {
    const figures = await live(members, team, day);
    row([day, figures.disk, figures.file, figures.kept, figures.memory, anvil[day - 1] ?? '–', figures.restart, figures.transfer]);
    all.push(figures);
  }
  const times = values.short ? [] : await besideYoung({ members, team });
  const lost = all.reduce((sum, day) => sum + day.lost, await team.lost(members, RACING));
  await Promise.all(members.map((member) => member.kill()));
  return { all, times, lost, sent: team.sent };
}

/**
 * Returns the bytes by which the chain's file grows for each block that is mined by the clock.
 * @param {number} branches
 */
async function growthBeside(branches) {
  const node = await startAlone(['--block-time', `${IDLE_INTERVAL_MS / 1000}`]);
  for (let made = 0; made < branches; made += 1) await node.call('branch_create', { ttl: 0 });
  const after = async (/** @type {number} */ seconds) => {
    await node.call('evm_setIntervalMining', IDLE_INTERVAL_MS / 1000);
    await sleep(1000 * seconds);
    // The file must have all blocks that are counted.
    await node.call('evm_setIntervalMining', 0);
    await sleep(2 * FLUSH_MS);
    return [node.diskBytes('chain.redb'), await node.head()];
  };
  // The first writes allocate the pages that later ones reuse.
  const [[bytes, head], [laterBytes, laterHead]] = [await after(2), await after(idleSeconds)];
  await node.kill();
  return (laterBytes - bytes) / (laterHead - head);
}

/** @typedef {[name: string, first: number, second: number, ratioMax?: number]} Floor */

/**
 * Prints a table of floors, and returns whether each holds.
 * @param {Floor[]} floors
 */
function judge(floors) {
  console.log();
  row(['floor', 'first', 'second', 'ratio', 'at most']);
  row(['---', '--:', '--:', '--:', '--:']);
  return floors.map(([name, first, second, ratioMax = RATIO_MAX]) => {
    const holds = Number.isFinite(first) && second <= ratioMax * first;
    row([name, first, second, (second / first).toFixed(2), `${ratioMax}${holds ? '' : ', **missed**'}`]);
    return holds;
  });
}

/** @returns {Promise<Floor[]>} */
async function ofLoops() {
  return (await loops()).map(({ title, sizes }) => [
    `${title}, MiB`,
    mib(sizes[0]),
    mib(sizes[1]),
  ]);
}

if (values.loops) process.exit(judge(await ofLoops()).includes(false) ? 1 : 0);

const anvil = values.short || values['no-anvil'] ? [] : await anvilMemory();
const growths = () => Promise.all([growthBeside(0), growthBeside(IDLE_BRANCHES)]);
// Only the short form may disturb its own times.
const [{ all, times, lost, sent }, early] = await Promise.all([month(anvil), values.short ? growths() : undefined]);
const [without, beside] = early ?? (await growths());

const [base, last] = [all[BASE_DAY - 1], all[days - 1]];
const between = `day ${BASE_DAY} and day ${days}`;
/** @type {() => Floor[]} */
const ofLongDays = () => [
  [`disk on ${between}, MiB`, base.disk, last.disk],
  [`memory on ${between}, MiB`, base.memory, last.memory],
  [`a restart on ${between}, ms`, times[0].restart, times[1].restart],
  [`a transfer on ${between}, ms`, times[0].transfer, times[1].transfer],
];
/** @type {Floor[]} */
const floors = [
  ...(values.short ? [] : ofLongDays()),
  // A short day passes between two rounds of pruning, so the file's size may differ by a day's blocks, and no more.
  [`\`chain.redb\` on day 1, and its daily growth after day ${BASE_DAY}, MiB`, all[0].file, (last.file - base.file) / (days - BASE_DAY), 0.5],
  [`kept blocks on ${between}`, base.kept, last.kept],
  [`snapshots on ${between}`, base.snapshots, last.snapshots],
  [`bytes a block without and with ${IDLE_BRANCHES} idle branches`, without, beside],
];
const results = judge([...floors, ...(values.short ? [] : await ofLoops())]);
row([`lost or doubled, of ${shown(sent)} acknowledged writes`, '', lost, '', lost === 0 ? '0' : '0, **missed**']);
results.push(lost === 0);
if (anvil.length > 0) {
  const better = anvil.filter((memory, index) => all[index].memory < memory).length;
  console.log(`\nThe aim: a member has less memory than anvil on ${better} of the ${anvil.length} days that anvil ran.`);
}

const missed = results.filter((holds) => !holds).length;
if (process.env.PRALINE_COUNTS) appendFileSync(process.env.PRALINE_COUNTS, `month ${results.length - missed} ${missed} 0\n`);
process.exit(missed > 0 ? 1 : 0);
