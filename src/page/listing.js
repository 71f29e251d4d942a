/** Shows Solidity with colours and numbered lines. */

import { html } from './draw.js';
import { plural, printable } from './format.js';
import { linesOf } from './solidity.js';

/** @typedef {{ kind?: string, count?: string, note?: string, beside?: unknown }} Mark */

const LINES_MAX = 20_000;
const TOKENS_MAX = 500; // of a line
const KEPT = 50;

/** @type {Map<string, unknown[]>} by text, because drawings are many */
const coloured = new Map();

/** @param {import('./solidity.js').Token} token */
const colour = ({ kind, text }) => (kind ? html`<span class=${kind}>${printable(text, 1000)}</span>` : printable(text, 1000));

/** @param {string} text */
function colouredLines(text) {
  const known = coloured.get(text);
  if (known) return known;
  if (coloured.size === KEPT) coloured.clear();
  const lines = linesOf(text.replace(/\r?\n$/, '').replaceAll('\r\n', '\n').replaceAll('\t', '    '))
    .map((tokens) => html`${tokens.slice(0, TOKENS_MAX).map(colour)}${tokens.length > TOKENS_MAX && '…'}`);
  coloured.set(text, lines);
  return lines;
}

/**
 * @param {string} text
 * @param {(line: number) => Mark | false | undefined} markOf
 * @param {string} label for screen readers
 */
export function listing(text, markOf, label, firstLine = 1) {
  const lines = colouredLines(text);
  /** @type {(code: unknown, at: number) => unknown} */
  const line = (code, at) => {
    const { kind, count, note, beside } = markOf(firstLine + at) || {};
    return html`<span class=${kind}><i>${firstLine + at}</i>${count !== undefined && html`<i class="hits">${count}</i>`}<code>${code}${note && html`<small>${note}</small>`}</code>${beside}</span>`;
  };
  return html`<pre class="listing" tabindex="0" role="group" aria-label=${label}>${lines.slice(0, LINES_MAX).map(line)}</pre>
    ${lines.length > LINES_MAX && html`<p class="quiet older">Not shown: ${plural(lines.length - LINES_MAX, 'line')}.</p>`}`;
}
