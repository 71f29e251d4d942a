/** Draws the result of `debug_gasProfile` as a flame graph, the outermost call at the top. */

import { html, keyed, redraw } from './draw.js';
import { checksum, grouped, plural, printable, short } from './format.js';
import { decoded, nameOf } from './names.js';
import { fileName, isLibrary } from './source.js';

/**
 * @typedef {object} ProfileNode
 * @property {number} depth
 * @property {string} kind
 * @property {number} gas
 * @property {number} ownGas
 * @property {number} count
 * @property {boolean} [failed]
 * @property {string} [contract]
 * @property {string} [function]
 * @property {string} [address]
 * @property {string} [selector]
 * @property {string} [file]
 * @property {number} [line]
 */
/** @typedef {{ gasUsed: number, intrinsicGas: number, floorGas: number, refund: number, truncated: boolean, nodes: ProfileNode[] }} Profile */
/** @typedef {ProfileNode & { id: number, start: number, parent?: Bar, children: Bar[], title?: string, call?: object }} Bar */

/** The share of the graph's width below which a bar is left out. */
const NARROWEST = 0.002;
const NAME_MAX = 80;

/** @type {Record<string, string>} */
const KINDS = {
  total: 'all gas, before any refund',
  intrinsic: 'the base price, input, access list and authorizations',
  floor: 'added to reach the minimum price of the calldata',
  call: 'call',
  delegatecall: 'delegate call',
  create: 'creation',
  function: 'internal function',
  modifier: 'modifier',
};

/**
 * Returns all bars, each after its parent. `start` is the gas to the left of a bar.
 *
 * @param {Profile} profile
 */
function barsOf({ gasUsed, intrinsicGas, floorGas, refund, nodes }) {
  /** @type {(kind: string, title: string, gas: number, depth?: number) => ProfileNode & { title: string }} */
  const part = (kind, title, gas, depth = 0) => ({ kind, title, gas, ownGas: gas, count: 1, depth });
  const parts = [part('total', 'Transaction', gasUsed + refund, -1), part('intrinsic', 'Intrinsic', intrinsicGas), ...nodes, part('floor', 'Floor', floorGas)];
  /** @type {Bar[]} the newest bar of each row */
  const newest = [];
  return parts.map((node, id) => {
    const parent = newest[node.depth];
    const before = parent?.children.at(-1);
    /** @type {Bar} */
    const bar = { ...node, id, depth: node.depth + 1, start: before ? before.start + before.gas : (parent?.start ?? 0), parent, children: [] };
    if (node.selector && !node.function) bar.call = { to: node.address, input: node.selector };
    parent?.children.push(bar);
    return (newest[bar.depth] = bar);
  });
}

/**
 * Names a bar. The page may know names that the node does not, from dropped artifacts.
 *
 * @param {Bar} bar
 */
function labelOf({ title, kind, contract, function: name, address, selector, call }) {
  const owner = contract ?? (address && (nameOf(address) ?? short(checksum(address))));
  const label = kind === 'create' ? `new ${owner ?? 'contract'}` : [owner, name ?? (call && decoded(call)?.name) ?? selector].filter(Boolean).join('.');
  return title ?? printable(label, NAME_MAX);
}

/**
 * Returns the receipt's gas as a sum.
 *
 * @param {Profile} profile
 */
function equation({ gasUsed, intrinsicGas, floorGas, refund, nodes }) {
  /** @type {(sign: string, gas: number, what: string) => string} */
  const term = (sign, gas, what) => (gas ? ` ${sign} ${grouped(gas)} ${what}` : '');
  const rest = term('+', nodes[0]?.gas, 'execution') + term('+', floorGas, 'up to the floor') + term('−', refund, 'refund');
  return `${grouped(gasUsed)} gas = ${grouped(intrinsicGas)} intrinsic${rest}`;
}

/**
 * Returns the function that draws a graph, which keeps its zoom between drawings.
 *
 * @param {Profile} profile
 */
export function flameGraph(profile) {
  const bars = barsOf(profile);
  const [root] = bars;
  /** `zoomed` fills the width, `current` is the one stop of the Tab key, and `pointed` is below the mouse. */
  const state = { zoomed: root, current: root, pointed: /** @type {Bar | undefined} */ (undefined) };
  /** @type {Set<Bar>} */
  let drawn = new Set();

  /** @param {Partial<typeof state>} change */
  const set = (change) => {
    Object.assign(state, change);
    redraw();
  };

  /** @type {(bar: Bar) => Bar[]} */
  const below = (bar) => bar.children.filter(({ gas }) => gas > state.zoomed.gas * NARROWEST).flatMap((child) => [child, ...below(child)]);
  /** @type {(bar?: Bar) => Bar[]} */
  const above = (bar) => (bar ? [...above(bar.parent), bar] : []);

  /** @param {KeyboardEvent & { currentTarget: HTMLElement }} event */
  function press(event) {
    const { current } = state;
    const row = [...drawn].filter(({ depth }) => depth === current.depth);
    const [widest] = current.children.filter((child) => drawn.has(child)).sort((a, b) => b.gas - a.gas);
    /** @type {Record<string, Bar | undefined>} */
    const moves = { ArrowUp: current.parent, ArrowDown: widest, ArrowLeft: row[row.indexOf(current) - 1], ArrowRight: row[row.indexOf(current) + 1], Escape: root };
    if (!(event.key in moves) || event.altKey || event.metaKey || event.ctrlKey) return;
    event.preventDefault();
    if (event.key === 'Escape') set({ zoomed: root });
    /** @type {HTMLElement | null} */ (event.currentTarget.querySelector(`[value="${moves[event.key]?.id}"]`))?.focus();
  }

  /** @param {Bar} bar */
  const shareOf = (bar) => `${grouped(bar.gas)} gas, ${((100 * bar.gas) / (root.gas || 1)).toFixed(1)}%`;

  /** @param {Bar} bar */
  function button(bar) {
    const { zoomed, current } = state;
    const isAbove = bar.depth < zoomed.depth;
    const [left, width] = isAbove ? [0, 100] : [bar.start - zoomed.start, bar.gas].map((gas) => (100 * gas) / (zoomed.gas || 1));
    const label = labelOf(bar);
    return keyed(bar.id, html`<button class="${bar.kind} ${bar.failed ? 'failed' : ''} ${isAbove ? 'above' : ''} ${isLibrary(bar.file) ? 'library' : ''}" value=${bar.id}
      .style=${`left: ${left}%; width: ${width}%; --depth: ${bar.depth}`} tabindex=${bar === current ? '0' : '-1'} aria-label="${label}, ${shareOf(bar)}"
      @click=${() => set({ zoomed: bar === zoomed ? (bar.parent ?? bar) : bar, current: bar })} @focus=${() => set({ current: bar, pointed: undefined })}
      @mousemove=${() => state.pointed !== bar && set({ pointed: bar })}><span>${label}</span></button>`);
  }

  /** @param {Bar} bar */
  function details(bar) {
    const notes = [
      KINDS[bar.kind],
      bar.failed && 'failed',
      bar.count > 1 && plural(bar.count, 'time'),
      bar !== root && bar.children.length > 0 && `${grouped(bar.ownGas)} gas of its own`,
      bar.file && `${fileName(bar.file)}:${bar.line}`,
    ];
    return html`<p><b>${labelOf(bar)}</b> ${shareOf(bar)}</p><p class="quiet">${notes.filter(Boolean).join(' · ')}</p>`;
  }

  return () => {
    drawn = new Set([...above(state.zoomed), ...below(state.zoomed)]);
    const rows = 1 + Math.max(...[...drawn].map(({ depth }) => depth));
    return html`
      <p class="sum">${equation(profile)}</p>
      <div class="pointed">${details(state.pointed ?? state.current)}</div>
      <div class="flame" role="group" aria-label="Gas by function" .style=${`--rows: ${rows}`} @keydown=${press} @mouseleave=${() => set({ pointed: undefined })}>${[...drawn].map(button)}</div>
      <p><small>Click a bar or press Enter to zoom in, use the arrow keys to move, and press Escape to zoom out. The gas of an inlined function is included in its caller.
        ${profile.truncated && 'The graph has reached its size limit, so further calls are included in their callers.'}</small></p>`;
  };
}
