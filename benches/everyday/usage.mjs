// Measures the CPU time and the memory of a server. Linux only.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { threadsCpuMs } from '../growth/node.mjs';

const TICK_MS = 10;

/** Returns a process's own count of its CPU time, which has steps of a tick. */
function processCpuMs(/** @type {number} */ pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/.*\) /, '').split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

/** @type {(pid: number, work: () => Promise<unknown>) => Promise<{cpuMs: number, wallMs: number}>} */
export async function usage(pid, work) {
  const threads = new Map();
  const [exact, coarse, start] = [threadsCpuMs(pid, threads), processCpuMs(pid), performance.now()];
  await work();
  // The sum over the threads misses those that have ended meanwhile. The process's two counters are each up to a tick off.
  const cpuMs = Math.max(threadsCpuMs(pid, threads) - exact, processCpuMs(pid) - coarse - 2 * TICK_MS);
  return { cpuMs, wallMs: performance.now() - start };
}

/** Returns the most memory that a process has had resident. */
export function peakKib(/** @type {number} */ pid) {
  return Number(/^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
}

/** Waits until the server has written its archive, which Praline does once a second. */
export async function rest(/** @type {number} */ pid) {
  await sleep(1100);
  for (let attempt = 0; attempt < 300; attempt += 1) if ((await usage(pid, () => sleep(200))).cpuMs < 25) return;
  throw new Error('the server stays busy without requests');
}
