// Reads the counts in a dump of callgrind.

/** The functions whose calls are counted. The program must have its symbols. */
const COUNTED = {
  polls: /^tokio::runtime::task::raw::poll\b/,
  allocations: /__rust_(alloc|alloc_zeroed|realloc)\b/,
  'clock reads': /^clock_gettime/,
};

export const KINDS = ['instructions', ...Object.keys(COUNTED)];

/**
 * Returns a count for each of the `KINDS`.
 * @param {string} dump written with `--compress-strings=no`
 */
export function countsIn(dump) {
  const calls = [...dump.matchAll(/^cfn=(.*)\ncalls=(\d+)/gm)];
  const callsOf = (/** @type {RegExp} */ pattern) =>
    calls.reduce((sum, [, name, count]) => sum + (pattern.test(name) ? Number(count) : 0), 0);
  const counts = [
    Number(/^totals: (\d+)/m.exec(dump)?.[1]),
    ...Object.values(COUNTED).map(callsOf),
  ];
  const missing = KINDS.find((_, index) => !counts[index]);
  if (missing) throw new Error(`valgrind has counted no ${missing}; is the program stripped?`);
  return counts;
}
