// Keeps the percentage of each kind of fact that a set must show in a build. After an improvement,
// `PRALINE_REWRITE=1` records what a run has measured, less a margin for other seeds. It never
// lowers a minimum.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const FILE = join(import.meta.dirname, 'minimums.json');
const MARGIN = 0.93;

/** Returns a set's own minimums by kind, if it has any. `shares` are those of this run. */
export function minimumsOf(set, build, shares) {
  const [all, key] = [JSON.parse(readFileSync(FILE, 'utf8')), `${set}, ${build}`];
  if (process.env.PRALINE_REWRITE) {
    const measured = Object.entries(shares).map(([kind, share]) => [
      kind,
      Math.max(Math.floor(MARGIN * share), all[key]?.[kind] ?? 0),
    ]);
    all[key] = { ...all[key], ...Object.fromEntries(measured.filter(([, least]) => least > 0)) };
    const lines = Object.keys(all)
      .sort()
      .map((own) => `  "${own}": ${JSON.stringify(all[own])}`);
    writeFileSync(FILE, `{\n${lines.join(',\n')}\n}\n`);
  }
  return all[key] ?? {};
}
