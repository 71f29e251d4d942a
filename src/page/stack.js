/** Shows where in the Solidity a failure began. The project's own lines come first, and those of libraries are folded. */

import { html } from './draw.js';
import { plural, printable } from './format.js';
import { listing } from './listing.js';
import { contractAt, contractShown } from './names.js';
import { fileName, isLibrary, wanted } from './source.js';

/** @typedef {{ firstLine: number, lines: string[] }} Excerpt */
/** @typedef {{ contract?: string, function?: string, file?: string, line?: number, address?: string, mocked?: boolean, excerpt?: Excerpt }} Frame */
/** @typedef {{ name: string, value: string, readable?: string, note: string, input: boolean, writer?: { transactionHash?: string } }} CheckedValue */
/** @typedef {{ statement: string | null, values: CheckedValue[], truncated: boolean, place?: string }} Check */
/** @typedef {{ frames: Frame[], check?: Check, enclosedBy?: Check[], decidedBy?: Check[], kind?: string, call?: string, explanation?: string, causedBy?: Stack[] }} Stack */

const FRAMES_MAX = 50;

/** @param {Frame} [frame] */
function excerptOf({ file = '', line, excerpt } = {}) {
  if (!excerpt) return null;
  const indent = Math.min(...excerpt.lines.filter((text) => text.trim()).map((text) => text.search(/\S/)));
  const text = excerpt.lines.map((whole) => whole.slice(indent)).join('\n');
  return html`<figure>
    <figcaption title=${file}>${fileName(file)}:${line}</figcaption>
    ${listing(text, (at) => at === line && { kind: 'here' }, 'Source', excerpt.firstLine)}
  </figure>`;
}

/** @param {Frame} frame */
const functionOf = ({ contract, function: name, address = '' }) => printable([contract, name].filter(Boolean).join('.') || address);

/**
 * A frame leads to its line on the page of its contract, unless that has other code by now.
 *
 * @param {Frame} frame
 */
function frameRow(frame) {
  const { file, line, address, mocked } = frame;
  const text = html`${functionOf(frame)}${file && html` <span class="quiet" title=${file}>(${fileName(file)}:${line})</span>`}`;
  const link = address && contractShown(address) === contractAt(address) ? html`<a href="#/address/${address}/code" @click=${() => Object.assign(wanted, { address, file, line, shown: undefined })}>${text}</a>` : text;
  return html`<li><i>at</i> ${link}${mocked && html` <small class="kind mocked">mocked</small>`}</li>`;
}

/** @type {(check: Check, title: string) => unknown} */
function checkView(check, title) {
  const rows = check.values.map(({ name, value, readable, note, input, writer }) => html`<tr><th scope="row" class=${input ? 'input' : null}>${name}</th>
    <td>${value}${readable && ` (${readable})`} <span class="quiet">${writer?.transactionHash ? html`<a href="#/tx/${writer.transactionHash}">${note}</a>` : note}</span></td></tr>`);
  return html`<table class="values check"><caption>${title}${check.statement && html`: <code>${check.statement}</code>`}</caption>
    ${rows}${check.truncated && html`<tr><th scope="row">…</th><td></td></tr>`}</table>`;
}

/**
 * Shows a failed check, with the conditions around it and the branches that have decided it.
 *
 * @param {Stack} [stack]
 */
function checksOf({ check, enclosedBy = [], decidedBy = [] } = { frames: [] }) {
  const views = [
    ...(check ? [checkView(check, 'Why it failed')] : []),
    ...enclosedBy.map((guard) => checkView(guard, 'Inside')),
    ...decidedBy.map((branch) => checkView(branch, `Decided by ${branch.place}`)),
  ];
  return views.length > 0 ? html`${views}` : null;
}

/**
 * Shows a failure, followed by the inner failures that have caused it.
 *
 * @param {Stack} [stack]
 * @returns {unknown}
 */
export function stackTrace(stack, withExcerpt = true) {
  const own = ownStack(stack, withExcerpt);
  const title = stack?.kind === 'failedItems' ? 'Failed:' : 'Caused by';
  const causes = (stack?.causedBy ?? []).map((inner) => {
    const text = `${title} ${inner.call}, which ${inner.explanation?.split('\n')[0]}`;
    return html`<p class="failure">${printable(text)}</p>${stackTrace(inner)}`;
  });
  return causes.length > 0 ? html`${own}${causes}` : own;
}

/**
 * Shows the innermost line of the project with the lines around it, and the functions that led to
 * it.
 *
 * @param {Stack} [stack]
 */
function ownStack(stack, withExcerpt = true) {
  const frames = stack?.frames.slice(0, FRAMES_MAX) ?? [];
  const origin = frames.find(({ file }) => file);
  if (!stack || !origin) return checksOf(stack);
  const own = frames.find(({ file }) => file && !isLibrary(file));
  /** @param {Frame} frame */
  const isFolded = ({ file }) => Boolean(own && isLibrary(file));
  /** @type {Frame[][]} */
  const runs = [];
  frames.forEach((frame, at) => (at && isFolded(frame) && isFolded(frames[at - 1]) ? runs[runs.length - 1].push(frame) : runs.push([frame])));
  /** @param {Frame[]} run */
  const folded = (run) => html`<li><details class="quiet">
    <summary>${functionOf(run[0])}${run.length > 1 && ` and ${plural(run.length - 1, 'more frame')}`} in ${run.length > 1 ? 'libraries' : 'a library'}</summary>
    <ol>${run.map(frameRow)}</ol>${run.includes(origin) && excerptOf(origin)}
  </details></li>`;
  return html`<div class="stack">${withExcerpt && excerptOf(own ?? origin)}${checksOf(stack)}
    <ol aria-label="Stack trace">${runs.map((run) => (isFolded(run[0]) ? folded(run) : frameRow(run[0])))}
      ${stack.frames.length > FRAMES_MAX && html`<li>… ${stack.frames.length - FRAMES_MAX} more</li>`}</ol>
  </div>`;
}

/**
 * Shows a stack trace that the node has written as text.
 *
 * @param {string} text
 */
export function writtenStack(text) {
  const frames = Array.from(text.matchAll(/^ +at (.+?)(?: \((.+):(\d+)\))?( \[mocked\])?$/gm), ([, name, file, line, mocked]) => ({ function: name, file, line: Number(line), mocked: Boolean(mocked) }));
  return stackTrace({ frames }) ?? html`<pre class="console">${text}</pre>`;
}
