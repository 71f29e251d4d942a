// Runs a command, and pauses the `praline` processes below it at random, as an overloaded machine would. Linux only.
//
//   node scripts/pauses.mjs COMMAND [ARGUMENT…]
//
// Exits with the command's code, or with 1 if there was no process to pause. PRALINE_PAUSE_MS is the longest pause. Its default
// exceeds the product's election timeout, but not the long one of most tests.

import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

const longestMs = Number(process.env.PRALINE_PAUSE_MS ?? 700);
const [command, ...args] = process.argv.slice(2);
if (!command || process.platform !== 'linux' || !Number.isInteger(longestMs) || longestMs < 100 || longestMs > 60_000) {
  console.error('usage, on Linux: [PRALINE_PAUSE_MS=100…60000] node scripts/pauses.mjs COMMAND [ARGUMENT…]');
  process.exit(2);
}

/**
 * Returns the fields of a process's status, or none if the process has ended.
 * @param {string} pid
 * @returns {Record<string, string>}
 */
function statusOf(pid) {
  try {
    return Object.fromEntries(readFileSync(`/proc/${pid}/status`, 'utf8').split('\n').map((line) => line.split(':\t')));
  } catch {
    return {};
  }
}

/** Returns the ids of the `praline` processes that descend from this one. */
function ownNodes() {
  const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name)).map(statusOf);
  /** @type {(parent: string) => typeof all} */
  const below = (parent) => all.filter(({ PPid }) => PPid === parent).flatMap((child) => [child, ...below(child.Pid)]);
  return below(`${process.pid}`).filter(({ Name }) => Name === 'praline').map(({ Pid }) => Pid);
}

/**
 * @param {string} pid
 * @param {'SIGSTOP' | 'SIGCONT'} name
 */
function signal(pid, name) {
  try {
    process.kill(Number(pid), name);
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ESRCH') throw error;
  }
}

/** @type {(status: Record<string, string>) => boolean} */
const hasPendingStop = ({ ShdPnd = '0' }) => ((BigInt(`0x${ShdPnd}`) >> BigInt(constants.signals.SIGSTOP - 1)) & 1n) === 1n;

/** Pauses a process, and returns whether it did. A node that its test freezes, before or during the pause, stays frozen. */
async function pause(/** @type {string} */ pid) {
  const before = statusOf(pid);
  if (!/^[RSD]/.test(before.State) || hasPendingStop(before)) return false;
  signal(pid, 'SIGSTOP');
  await sleep(randomInt(longestMs >> 1, longestMs + 1));
  const after = statusOf(pid);
  // A second SIGSTOP to a stopped process remains pending.
  if (after.State && !(after.State.startsWith('T') && hasPendingStop(after))) signal(pid, 'SIGCONT');
  return true;
}

const tests = spawn(command, args, { stdio: 'inherit' });
// This process must outlive an interrupt, so that it ends the current pause.
for (const name of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP'])) process.on(name, () => tests.kill(name));
let pauses = 0;
while (tests.exitCode === null && tests.signalCode === null) {
  await sleep(randomInt(300, 1000));
  const nodes = ownNodes();
  if (nodes.length > 0 && (await pause(nodes[randomInt(nodes.length)]))) pauses += 1;
}
console.error(`injected ${pauses} pauses of up to ${longestMs} ms`);
process.exit(tests.exitCode === 0 && pauses > 0 ? 0 : tests.exitCode || 1);
