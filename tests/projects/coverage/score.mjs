// Compares reports with what the markers have shown.

/** @typedef {{all: number, judged: number, ran: number, falselyCovered: number, missed: number, exact: number, covered: number}} Score */

/** In percent: the statements that may be wrongly shown as covered. */
export const FALSELY_COVERED_MAX = 0.5;

/** Returns an empty score. */
export const emptyScore = () => ({ all: 0, judged: 0, ran: 0, falselyCovered: 0, missed: 0, exact: 0, covered: 0 });

/** Returns the hits that a report has for a marker's statement or branch, or `undefined` if it is left out. */
export function hitsOf(/** @type {any} */ report, /** @type {any} */ marker) {
  const file = report.files.find(({ path }) => path === marker.path || path === `node_modules/${marker.path}`);
  const item =
    'start' in marker
      ? file.statements.find(({ start }) => start === marker.start)
      : file.branches.find(({ block, branch }) => block === marker.block && branch === marker.branch);
  return item?.undecided ? undefined : item?.hits;
}

/** Adds a statement or a branch that ran `truth` times to a score. */
export function add(/** @type {Score} */ score, /** @type {number} */ truth, /** @type {number | undefined} */ hits) {
  score.all += 1;
  score.ran += Number(truth > 0);
  if (hits === undefined) return;
  score.judged += 1;
  score.falselyCovered += Number(hits > 0 && truth === 0);
  score.missed += Number(hits === 0 && truth > 0);
  score.covered += Number(hits > 0 && truth > 0);
  score.exact += Number(hits > 0 && hits === truth);
}

/** Returns in percent: those wrongly shown as covered of the judged, the judged of all, and exact counts of the rightly covered. */
export function percentages(/** @type {Score} */ { all, judged, falselyCovered, exact, covered }) {
  return { falselyCovered: (100 * falselyCovered) / judged, judged: (100 * judged) / all, exact: (100 * exact) / covered };
}

/** Returns a line about a score, with the means of its rounds. */
export function describe(/** @type {Score} */ score, /** @type {number} */ rounds) {
  const [{ falselyCovered, judged, exact }, mean] = [percentages(score), (/** @type {number} */ sum) => (sum / rounds).toFixed(1)];
  const errors = `${mean(score.falselyCovered)} falsely covered, ${mean(score.missed)} falsely missed`;
  const shares = `${falselyCovered.toFixed(2)} % falsely covered, ${judged.toFixed(2)} % judged, ${exact.toFixed(1)} % of the counts exact`;
  return `${shares} (of ${score.all / rounds}: ${mean(score.ran)} ran, ${errors})`;
}
