// Judges the top frame of a stack trace by the markers that ran before the failure.

import { MARKER, idsOf } from './markers.mjs';

/** @typedef {import('./markers.mjs').Marker} Marker */

const IDENTITY = `0x${'4'.padStart(40, '0')}`;
const PANIC = '0x4e487b71';

/** Returns the markers of each frame in which the failure of a call trace may have begun. Empty data may be a frame's own. */
export function originsOf(/** @type {any} */ frame) {
  const last = frame.calls?.findLast((/** @type {any} */ { to }) => to !== MARKER && to !== IDENTITY);
  if (!last?.error || last.output !== frame.output) return [idsOf(frame)];
  // A frame that has run further statements may have caught a panic, and then had an equal one.
  const hasGoneOn = idsOf({ calls: frame.calls.slice(frame.calls.indexOf(last)) }).length > 0;
  const mayBeOwn = !frame.output || (frame.output.startsWith(PANIC) && hasGoneOn);
  return [...(mayBeOwn ? [idsOf(frame)] : []), ...originsOf(last)];
}

/**
 * Returns the last statement of each function that may be running after some markers, the innermost last.
 * @type {(ran: Marker[], markers: Marker[], hasData: boolean) => Marker[]}
 */
function stackAfter(ran, markers, hasData) {
  /** @type {Marker[]} */
  const stack = [];
  for (const marker of ran) {
    const depth = stack.findIndex(({ scope }) => scope === marker.scope);
    // A function's first statement shows a new call, which says nothing about the functions that began since its last one.
    const isNewCall = markers.find(({ scope }) => scope === marker.scope) === marker;
    if (depth >= 0) stack.splice(depth, isNewCall ? 1 : Infinity);
    stack.push(marker);
    // The arguments of a revert run after its marker, and may fail first.
    if (marker.isFatal && hasData) break;
  }
  return stack;
}

/**
 * Returns `exact` for the failing statement; `vague` for no line, a running function's header, or a caller's statement; or `wrong`.
 * Without a marker that shows the failing statement, it is one of those that are running.
 *
 * @param {{file?: string, line?: number, function?: string}} top
 * @param {Marker[][]} origins
 * @param {Marker[]} markers
 * @param {boolean} hasData whether the failure has revert data
 */
export function verdictOf({ file, line, function: name }, origins, markers, hasData) {
  if (line === undefined) return 'vague';
  const isAt = (/** @type {string} */ path, [first, last] = [0, 0]) => path === file && first <= line && line <= last;
  const verdicts = origins.map((ran) => {
    const stack = stackAfter(ran, markers, hasData);
    const failing = stack.at(-1)?.isFatal ? stack.slice(-1) : stack;
    if (failing.some(({ path, lines }) => isAt(path, lines))) return 'exact';
    if (stack.some(({ path, lines, scope }) => isAt(path, lines) || isAt(path, scope?.lines))) return 'vague';
    // A function has no marker before its modifiers, and none before the dispatcher's checks.
    const header = markers.find(({ path, scope }) => scope?.name === name && isAt(path, scope?.lines))?.scope;
    const isBeginning = stack.length === 0 || stack.some(({ scope }) => header?.modifiers.includes(scope?.name ?? ''));
    return isBeginning && (header || !markers.some(({ path, lines }) => isAt(path, lines))) ? 'vague' : 'wrong';
  });
  return ['exact', 'vague'].find((verdict) => verdicts.includes(verdict)) ?? 'wrong';
}
