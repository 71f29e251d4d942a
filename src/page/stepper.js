/** Shows the tree of `debug_callTree`, with internal functions and writes, and steps through it beside the source. */

import { html, keyed, redraw } from './draw.js';
import { grouped, money, printable } from './format.js';
import { listing } from './listing.js';
import { layoutAt, NO_LAYOUT } from './names.js';
import { addressLink, shown } from './parts.js';
import { fileName } from './source.js';
import { lengthAt, partOf } from './storage/places.js';
import { otherPlace, SlotNames } from './storage/slots.js';
import { pathView, valueView } from './storage/values.js';
import { callLine, consoleLine, logLine, workerOf } from './trace.js';

/** @typedef {{ name: string, type: string, value?: string | boolean, unknown?: string }} Slot */
/** @typedef {{ path: string, text: string }} Source */
/** @typedef {Record<string, any> & { id: number, parent?: Row, children: Row[] }} Row a row of the RPC method, with its relatives */
/** @typedef {{ preimages: Record<string, string>, keys: string[], contracts: Record<string, unknown> }} Changes */

/** @type {(row: Row) => Row[]} */
const ancestorsOf = (row) => {
  const ancestors = [];
  for (let parent = row.parent; parent; parent = parent.parent) ancestors.push(parent);
  return ancestors;
};

/** @type {(row: Row) => boolean} */
const isInternal = ({ kind }) => kind === 'function' || kind === 'modifier';

/**
 * Links the rows, and gives each call the `calls` and `logs` that `callTracer` would give it.
 *
 * @type {(listed: Record<string, any>[], block: string) => Row[]}
 */
function linked(listed, block) {
  /** @type {Row[]} */
  const path = [];
  const rows = listed.map((fields, id) => {
    /** @type {Row} */
    const row = { ...fields, id, parent: path[fields.depth - 1], children: [], calls: [], logs: [], decodedAt: block };
    row.frame = row.parent?.kind === 'call' ? row.parent : row.parent?.frame;
    row.parent?.children.push(row);
    if (!isInternal(row)) row.frame?.[row.kind === 'call' ? 'calls' : 'logs'].push(row);
    path[fields.depth] = row;
    return row;
  });
  // A proxy that only passes its input on shares a row with its implementation.
  for (const row of rows.filter(({ kind }) => kind === 'call').reverse()) {
    const { children, code } = workerOf(row);
    Object.assign(row, { children, code });
    for (const child of children) child.parent = row;
  }
  /** @type {(row: Row) => Row[]} */
  const inOrder = (row) => [row, ...row.children.flatMap(inOrder)];
  return inOrder(rows[0]);
}

/** @type {(slots: Slot[]) => unknown} */
const slotList = (slots) => slots.map((slot, at) => html`${at ? ', ' : ''}${slot.name && html`<i>${slot.name}</i> `}${slot.unknown
  ? html`<abbr title=${slot.unknown}>?</abbr>`
  : shown(slot, /^u?int/.test(slot.type) ? BigInt(slot.value ?? 0) : slot.value)}`);

export class Stepper {
  /** @type {Map<Row, boolean>} what the user has folded or unfolded */
  #unfolded = new Map();
  /** @type {Map<string, SlotNames>} by address */
  #names = new Map();
  /** @type {Row | undefined} */
  #selected;

  /**
   * @param {{ rows: Record<string, any>[], sources: Source[], truncated: boolean }} tree
   * @param {{ hash: string, block: string, changes: { value?: Changes } }} transaction
   */
  constructor({ rows, sources, truncated }, { hash, block, changes }) {
    this.rows = linked(rows, block);
    this.sources = sources;
    this.isTruncated = truncated;
    this.hash = hash;
    this.changes = changes;
    for (const row of this.rows.filter(({ failed }) => failed)) for (const one of [row, ...ancestorsOf(row)]) this.#unfolded.set(one, true);
  }

  /** @type {[key: string, label: string, target: (row: Row) => Row | undefined][]} */
  #steps = [
    ['i', 'Into', (row) => this.rows[this.rows.indexOf(row) + 1]],
    ['n', 'Over', (row) => this.rows.slice(this.rows.indexOf(row) + 1).find((later) => !ancestorsOf(later).includes(row))],
    ['o', 'Out', (row) => row.parent],
    ['p', 'Back', (row) => row.parent?.children[row.parent.children.indexOf(row) - 1] ?? row.parent],
  ];

  /**
   * Takes the step of a key, and returns whether there is one.
   *
   * @param {string} key
   */
  press(key) {
    const step = this.#steps.find(([own]) => own === key);
    if (step) this.#select(this.#selected ? step[2](this.#selected) : this.rows[0]);
    return Boolean(step);
  }

  /** @param {Row} [row] */
  #select(row) {
    // Steps do not fill the browser's history.
    if (row) location.replace(`#/tx/${this.hash}/${row.id}`);
    this.#reveal(row ?? this.#selected);
  }

  /** @param {Row} [row] */
  #reveal(row) {
    if (row === this.#selected) return;
    this.#selected = row;
    for (const ancestor of row ? ancestorsOf(row) : []) this.#unfolded.set(ancestor, true);
    requestAnimationFrame(() => requestAnimationFrame(() => {
      for (const part of ['.step .now', '.step', '[aria-current]']) document.querySelector(`.trace ${part}`)?.scrollIntoView({ block: 'nearest' });
    }));
  }

  view() {
    const id = location.hash.split('/')[3];
    this.#reveal(this.rows.find((row) => String(row.id) === id));
    return html`<div class="steps" role="toolbar" aria-label="Steps">
        ${this.#steps.map(([key, label]) => html`<button class="plain" @click=${() => this.press(key)}>${label} <kbd>${key}</kbd></button>`)}
        <button class="plain" @click=${() => { for (const row of this.rows) this.#unfolded.set(row, true); redraw(); }}>Expand all</button>
      </div>
      <ol class="trace" aria-label="Calls, with the gas of each; the dark part of a bar is the call's own">${this.#branch(this.rows[0], 0)}</ol>
      ${this.isTruncated && html`<p class="quiet older">The tree has reached its size limit, so some rows are missing.</p>`}`;
  }

  /** @type {(row: Row, depth: number) => unknown[]} */
  #branch(row, depth) {
    const isUnfolded = this.#unfolded.get(row) ?? !isInternal(row);
    // A folded function still shows its external calls and events, which outline the transaction.
    /** @type {(inner: Row) => Row[]} */
    const outline = (inner) => (isInternal(inner) ? inner.children.flatMap(outline) : inner.kind === 'write' ? [] : [inner]);
    const folded = isInternal(row) ? outline(row) : [];
    const canFold = row.children.some((child) => !folded.includes(child));
    const line = keyed(String(row.id), this.#line(row, depth, canFold ? isUnfolded : undefined));
    const source = row === this.#selected ? [keyed('source', this.#source(row))] : [];
    return [line, ...source, ...(isUnfolded ? row.children : folded).flatMap((child) => this.#branch(child, depth + 1))];
  }

  /** @type {(row: Row, depth: number, isUnfolded?: boolean) => unknown} */
  #line(row, depth, isUnfolded) {
    const said = row.kind === 'call' ? consoleLine(row) : undefined;
    const kind = said === undefined ? { event: 'log', function: 'internal', modifier: 'internal' }[String(row.kind)] ?? row.kind : 'said';
    const own = row.gas - row.children.reduce((sum, { gas = 0 }) => sum + gas, 0);
    const width = (/** @type {number} */ gas) => `width: ${(100 * gas) / (this.rows[0].gas || 1)}%`;
    const path = this.sources[row.parent?.code?.source]?.path;
    const click = (/** @type {{ target: HTMLElement }} */ { target }) => !target.closest('a, button') && getSelection()?.isCollapsed && this.#select(row);
    return html`<li class="${kind} ${row.failed ? 'failed' : ''}" .style=${`--depth: ${depth}`} aria-current=${row === this.#selected ? 'step' : null} data-row @click=${click}>
      <div class="what">
        ${isUnfolded !== undefined && html`<button class="fold" aria-expanded=${String(isUnfolded)} aria-label="Inner calls" @click=${() => this.#unfolded.set(row, !isUnfolded) && redraw()}></button>`}
        ${said === undefined ? this.#phrase(row) : html`<small class="kind">console</small> ${said}`}${row.undone && row.gas === undefined && html` <small class="kind mocked">undone</small>`}${path && row.line && html` <small class="place">${printable(path.split('/').at(-1))}:${row.line}</small>`}
      </div>
      ${row.gas !== undefined && said === undefined && html`<span class="gas">${grouped(row.gas)}</span>
        <span class="share" aria-hidden="true"><i .style=${width(row.gas)}></i><i class="own" .style=${width(own)}></i></span>`}
    </li>`;
  }

  /** @param {Row} row */
  #phrase(row) {
    const label = html`<small class="kind">${row.kind === 'function' ? 'internal' : row.kind}</small>`;
    if (row.kind === 'call') return callLine(row);
    if (row.kind === 'event') return html`${label} ${logLine(row)}`;
    if (row.kind === 'write') return html`${label} ${this.#written(row)}`;
    if (row.kind === 'selfdestruct') return html`${label} ${money(row.value)} to ${addressLink(row.to)}`;
    return html`${label} ${row.contract && `${row.contract}.`}<b>${row.function}</b>${row.kind === 'function' && html`<span class="args">(${slotList(row.arguments)})</span>`}${row.results.length > 0 && html` <span class="returned">${slotList(row.results)}</span>`}${row.failed && html` <small class="kind mocked">failed</small>`}`;
  }

  /** @param {Row} row */
  #written({ address, ...words }) {
    const changes = this.changes.value;
    const layout = (changes && layoutAt(address, changes.contracts[address])) ?? NO_LAYOUT;
    const known = this.#names.get(address);
    const names = known && known.layout === layout ? known : new SlotNames(layout, changes?.keys).learn(changes?.preimages ?? {});
    this.#names.set(address, names);
    const [slot, before, after] = [words.slot, words.before ?? 0, words.after].map(BigInt);
    const named = names.placesAt(slot).map((place) => (place.type.encoding === 'dynamic_array' ? lengthAt(place) : place));
    const changed = named.filter((place) => partOf(before, place) !== partOf(after, place));
    if (before === after && named.length > 1) return html`slot ${String(slot)}, unchanged`;
    const places = changed.length ? changed : named.length && before === after ? named : [otherPlace(layout, slot)];
    return places.map((place, at) => html`${at ? ', ' : ''}${pathView(layout, place)}: ${words.before ? valueView(address, place, before) : '?'} → ${valueView(address, place, after)}`);
  }

  /**
   * Shows a row's own function. For a write, an event or unknown code, that is the function which led to it.
   *
   * @param {Row} row
   */
  #source(row) {
    const code = row.code ?? row.parent?.code;
    if (!code) return html`<li class="step"><p class="quiet">Praline does not know the source of this row.</p></li>`;
    const { path, text } = this.sources[code.source];
    const lines = text.split('\n').slice(code.firstLine - 1, code.lastLine);
    const indent = new RegExp(`^\\s{0,${Math.max(0, lines[0].search(/\S/))}}`);
    /** @type {Slot[]} */
    const unknown = [...(row.arguments ?? []), ...(row.results ?? [])].filter((slot) => slot.unknown);
    const markOf = (/** @type {number} */ line) => (!row.code && line === row.line ? { kind: 'run now' } : code.executed.includes(line) && { kind: 'run' });
    return html`<li class="step"><figure>
      <figcaption title=${path}>${fileName(path)}:${code.firstLine} <small>(the marked lines have run)</small></figcaption>
      ${listing(lines.map((line) => line.replace(indent, '')).join('\n'), markOf, 'Source', code.firstLine)}
      ${unknown.map((slot) => html`<p class="quiet">The value of <code>${slot.name || slot.type}</code> is not shown, because ${slot.unknown}.</p>`)}
    </figure></li>`;
  }
}
