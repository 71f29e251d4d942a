/** Selects one round of each loop in a function's call, and says what each line did in them. */

/** @typedef {{ firstLine: number, lastLine: number, loop: number, number: number, parent?: number, executed: number[] }} Round */
/** @typedef {import('./stepper.js').Slot & { line: number, round?: number }} Assignment */
/** @typedef {{ executed: number[], failedLine?: number, rounds?: Round[], assignments?: Assignment[] }} Code */
/** @typedef {Round & { all: number[], numbers: number[], at: number }} Loop its selected round, which is `all[at]` */

/** @type {(code: Code, round?: number) => Map<number, number>} by loop, a round and those around it */
export function choiceOf({ rounds = [] }, round) {
  const choice = new Map();
  for (let at = round; at !== undefined && rounds[at]; at = rounds[at].parent) {
    choice.set(rounds[at].loop, at);
  }
  return choice;
}

/** @type {(code: Code, choice: Map<number, number>, parent?: number) => Loop[]} outer ones first */
export function loopsOf(code, choice, parent) {
  const { rounds = [], failedLine = 0 } = code;
  const inside = [...rounds.keys()].filter((at) => rounds[at].parent === parent);
  return [...new Set(inside.map((at) => rounds[at].loop))].flatMap((loop) => {
    const all = inside.filter((at) => rounds[at].loop === loop);
    const chosen = all.indexOf(choice.get(loop) ?? -1);
    // The last round has failed, or has left the values that the failed line has read.
    const at = chosen >= 0 ? chosen : failedLine ? all.length - 1 : 0;
    const numbers = all.map((index) => rounds[index].number);
    return [{ ...rounds[all[at]], all, numbers, at }, ...loopsOf(code, choice, all[at])];
  });
}

/** @type {(round: Round, line: number) => boolean} */
const covers = ({ firstLine, lastLine }, line) => firstLine <= line && line <= lastLine;

/** @type {(code: Code, loops: Loop[], line: number) => { hasRun: boolean, hasFailed: boolean, variables: Assignment[][] }} */
export function lineIn(code, loops, line) {
  const around = loops.filter((loop) => covers(loop, line));
  const own = code.assignments?.filter((one) => one.line === line) ?? [];
  let shown = own.filter(({ round }) => round === undefined);
  for (const { all, numbers, at } of around) {
    // A counter enters a later round with the value that the round before has left.
    const follows = numbers[at - 1] === numbers[at] - 1;
    const earlier = follows ? own.filter(({ round }) => round === all[at - 1]) : [];
    const carried = (/** @type {Assignment} */ one) =>
      earlier.findLast(({ name }) => name === one.name);
    shown = shown.flatMap((one) => (at ? (carried(one) ?? []) : one));
    shown.push(...own.filter(({ round }) => round === all[at]));
  }
  const names = [...new Set(shown.map(({ name }) => name))];
  return {
    hasRun: (around.findLast(({ firstLine }) => firstLine < line) ?? code).executed.includes(line),
    hasFailed: line === code.failedLine && around.every(({ all, at }) => at === all.length - 1),
    variables: names.map((name) => shown.filter((one) => one.name === name)),
  };
}
