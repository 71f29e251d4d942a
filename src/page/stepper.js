/** Shows the tree of `debug_callTree`, with internal functions and writes, and steps through it beside the source. */

import { valueOf } from './decoder.js';
import { html, keyed, redraw } from './draw.js';
import { grouped, money, printable } from './format.js';
import { listing } from './listing.js';
import { contractThen } from './moment.js';
import { layoutAt, NO_LAYOUT } from './names.js';
import { addressLink, shown } from './parts.js';
import { choiceOf, lineIn, loopsOf } from './rounds.js';
import { fileName } from './source.js';
import { partOf } from './storage/places.js';
import { placesIn, readPlace } from './storage/slots.js';
import { pathView, valueView } from './storage/values.js';
import { callLine, consoleLine, logLine, workerOf } from './trace.js';

/** @typedef {{ name: string, type: string, value?: unknown, unknown?: string }} Slot */
/** @typedef {{ path: string, text: string, dependency?: boolean }} Source */
/** @typedef {Record<string, any> & { id: number, parent?: Row, children: Row[] }} Row a row of the RPC method, with its relatives */

const READS_MAX = 100;
const LINES_IN_VIEW = 20;
let count = 0;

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
 * @type {(listed: Record<string, any>[]) => Row[]}
 */
function linked(listed) {
  /** @type {Row[]} */
  const path = [];
  const rows = listed.map((fields, id) => {
    /** @type {Row} */
    const row = { ...fields, id, parent: path[fields.depth - 1], children: [], calls: [], logs: [] };
    row.frame = row.parent?.kind === 'call' ? row.parent : row.parent?.frame;
    row.parent?.children.push(row);
    if (!isInternal(row)) row.frame?.[row.kind === 'call' ? 'calls' : 'logs'].push(row);
    path[fields.depth] = row;
    return row;
  });
  // A proxy that only passes its input on shares a row with its implementation.
  for (const row of rows.filter(({ kind }) => kind === 'call').reverse()) {
    const { children, code, reads } = workerOf(row);
    Object.assign(row, { children, code, reads });
    for (const child of children) child.parent = row;
  }
  /** @type {(row: Row) => Row[]} */
  const inOrder = (row) => [row, ...row.children.flatMap(inOrder)];
  return inOrder(rows[0]);
}

/** @param {Slot} slot */
const slotValue = (slot) => (slot.unknown ? html`<abbr title=${slot.unknown}>?</abbr>` : shown(slot, valueOf(slot, slot.value)));

/** @type {(slots: Slot[]) => unknown} */
const slotList = (slots) => slots.map((slot, at) => html`${at ? ', ' : ''}${slot.name && html`<i>${slot.name}</i> `}${slotValue(slot)}`);

export class Stepper {
  /** @type {Map<Row, boolean>} what the user has folded or unfolded */
  #unfolded = new Map();
  /** @type {Row | undefined} */
  #selected;
  /** @type {Map<number, number>} the round of each loop in the source that is shown */
  #choice = new Map();
  #id = `stepper-${count++}`;

  /**
   * @param {{ rows: Record<string, any>[], sources: Source[] } & Record<string, any>} tree
   * @param {import('./moment.js').Moment} moment as of which the caller draws the stepper
   * @param {string} [route] of a page whose URL keeps the position
   */
  constructor({ rows, sources, truncated, preimages = {}, enums, stackTrace }, moment, route) {
    this.rows = linked(rows);
    this.sources = sources;
    this.isTruncated = truncated;
    this.preimages = preimages;
    this.stack = stackTrace;
    this.moment = Object.assign(moment, { enums });
    this.route = route;
    for (const row of this.rows.filter(({ failed }) => failed)) for (const one of [row, ...ancestorsOf(row)]) this.#unfolded.set(one, true);
  }

  /** @type {[key: string, label: string, target: (row: Row) => Row | undefined][]} */
  #steps = [
    ['i', 'Into', (row) => this.rows[this.rows.indexOf(row) + 1]],
    ['n', 'Over', (row) => this.rows.slice(this.rows.indexOf(row) + 1).find((later) => !ancestorsOf(later).includes(row))],
    ['o', 'Out', (row) => row.parent],
    ['p', 'Back', (row) => row.parent?.children[row.parent.children.indexOf(row) - 1] ?? row.parent],
  ];

  /** Selects the project's innermost function on the way to a failure, and returns whether the failed line is then in view. */
  startAtFailure() {
    const [root] = this.rows;
    /** @type {Row | undefined} */
    let row = root;
    // A call with another error was caught.
    for (; row?.failed && (row.output ?? root.output) === root.output; row = row.children.at(-1)) {
      if (row.code && !this.sources[row.code.source].dependency) this.first = this.#selected = row;
    }
    return this.first?.code.failedLine < this.first?.code.firstLine + LINES_IN_VIEW;
  }

  /** @param {Row} [row] */
  #select(row) {
    // Steps do not fill the browser's history.
    if (row && this.route) location.replace(`#/${this.route}/${row.id}`);
    this.#reveal(row ?? this.#selected);
    redraw();
  }

  /** @param {Row} [row] */
  #reveal(row) {
    if (row === this.#selected) return;
    // The source opens at the round of a write or an event, or of the call that the reader has just left.
    const inner = row?.code ? row.children.find((child) => child === this.#selected) : row;
    this.#choice = choiceOf(inner?.parent?.code ?? {}, inner?.round);
    this.#selected = row;
    for (const ancestor of row ? ancestorsOf(row) : []) this.#unfolded.set(ancestor, true);
    requestAnimationFrame(() => requestAnimationFrame(() => {
      for (const part of ['.step :is(.now, .here)', '.step', '[aria-current]']) document.querySelector(`#${this.#id} ${part}`)?.scrollIntoView({ block: 'nearest' });
    }));
  }

  view() {
    const id = location.hash.split('/')[3];
    if (this.route) this.#reveal(this.rows.find((row) => String(row.id) === id) ?? this.first);
    return html`<div class="stepper" id=${this.#id} tabindex="-1"><div class="steps" role="toolbar" aria-label="Steps">
        ${this.#steps.map(([key, label, target]) => html`<button type="button" class="plain" aria-keyshortcuts=${key} @click=${() => this.#select(this.#selected ? target(this.#selected) : this.rows[0])}>${label} <kbd>${key}</kbd></button>`)}
        <button type="button" class="plain" @click=${() => { for (const row of this.rows) this.#unfolded.set(row, true); redraw(); }}>Expand all</button>
      </div>
      <ol class="trace" aria-label="Calls, with the gas of each; the dark part of a bar is the call's own">${this.#branch(this.rows[0], 0)}</ol>
      ${this.isTruncated && html`<p class="quiet older">The tree has reached its size limit, so some rows are missing.</p>`}</div>`;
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
    return html`<li class="${kind} ${row.failed ? 'failed' : ''} ${isInternal(row) && this.sources[row.code?.source]?.dependency && 'dependency'}" .style=${`--depth: ${depth}`} aria-current=${row === this.#selected ? 'step' : null} data-row @click=${click}>
      <div class="what">
        ${isUnfolded !== undefined && html`<button type="button" class="fold" aria-expanded=${String(isUnfolded)} aria-label="Inner calls" @click=${() => this.#unfolded.set(row, !isUnfolded) && redraw()}></button>`}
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
    return html`${label} ${row.contract && `${row.contract}.`}<b>${row.function}</b>${row.kind === 'function' && !row.twins && row.function !== 'constructor' && html`<span class="args">(${slotList(row.arguments)})</span>`}${row.results?.length > 0 && html` <span class="returned">${slotList(row.results)}</span>`}${row.failed && html` <small class="kind mocked">failed</small>`}`;
  }

  /**
   * Returns the places of a write or a read. The node has named them, unless only the page has the artifact.
   *
   * @type {(access: Record<string, any>) => import('./storage/places.js').Place[]}
   */
  #placesOf(access) {
    access.named ??= access.places.map(readPlace);
    const contract = contractThen(access.address);
    const layout = access.named[0].isBare && !access.isAsked && contract.hasCode && !contract.name && layoutAt(access.address, contract);
    if (layout) {
      access.isAsked = true;
      placesIn(layout, [access.slot], this.preimages).then(([named]) => Object.assign(access, { named }) && redraw(), () => {});
    }
    return access.named;
  }

  /** @param {Row} row */
  #written(row) {
    const [slot, before, after] = [row.slot, row.before ?? 0, row.after].map(BigInt);
    const named = this.#placesOf(row);
    const places = named.filter((place) => partOf(before, place) !== partOf(after, place) || (before === after && named.length === 1));
    if (!places.length) return before === after ? html`slot ${String(slot)}, unchanged` : row.text.replace('write ', '');
    return places.map((place, at) => html`${at ? ', ' : ''}${pathView(NO_LAYOUT, place)}: ${row.before ? valueView(row.address, place, before) : '?'} → ${valueView(row.address, place, after)}`);
  }

  /** Lists the last reads, which matter most for a failure. @param {Row} row */
  #reads({ reads = [] }) {
    const rows = reads.slice(-READS_MAX).flatMap((/** @type {any} */ read) => this.#placesOf(read).map((place) =>
      html`<tr><th scope="row">${pathView(NO_LAYOUT, place)}</th><td>${valueView(read.address, place, BigInt(read.word))}</td></tr>`));
    return rows.length > 0 && html`<table class="values reads">
      <caption>Read from storage${reads.length > READS_MAX && ` (the last ${READS_MAX} of ${grouped(reads.length)} slots)`}</caption>${rows}</table>`;
  }

  /**
   * Shows a row's own function. For a write, an event or unknown code, that is the function which led to it.
   *
   * @param {Row} row
   */
  #source(row) {
    const code = row.code ?? row.parent?.code;
    if (!code) return html`<li class="step"><p class="quiet">Praline does not know the source of this row.</p>${this.#reads(row)}</li>`;
    const { path, text } = this.sources[code.source];
    const lines = text.split('\n').slice(code.firstLine - 1, code.lastLine);
    const indent = new RegExp(`^\\s{0,${Math.max(0, lines[0].search(/\S/))}}`);
    /** @type {Slot[]} */
    const unknown = [...(row.arguments ?? []), ...(row.results ?? [])].filter((slot) => slot.unknown);
    const loops = loopsOf(code, this.#choice);
    const isInRound = row.round === undefined || loops.some(({ all, at }) => all[at] === row.round);
    const markOf = (/** @type {number} */ line) => {
      const { hasRun, hasFailed, variables } = lineIn(code, loops, line);
      const notes = [
        ...loops.filter(({ firstLine }) => firstLine === line).map((loop) => this.#rounds(loop)),
        ...variables.map((values) => html`<span class="local">${values[0].name} = ${values.map((slot, at) => html`${at > 0 && ' → '}${slotValue(slot)}`)}</span>`),
      ];
      const kind = hasFailed ? 'here' : !row.code && line === row.line && isInRound ? 'run now' : hasRun ? 'run' : undefined;
      return { kind, beside: notes.length > 0 && html`<span class="beside">${notes}</span>` };
    };
    return html`<li class="step"><figure>
      <figcaption title=${path}>${fileName(path)}:${code.firstLine} <small>(the marked lines have run)</small></figcaption>
      ${listing(lines.map((line) => line.replace(indent, '')).join('\n'), markOf, 'Source', code.firstLine)}
      ${unknown.map((slot) => html`<p class="quiet">The value of <code>${slot.name || slot.type}</code> is not shown, because ${slot.unknown}.</p>`)}
      ${row.twins && html`<p class="quiet">${row.twins.join(' and ')} compile to the same code, so Praline cannot tell which of them ran. This is the source of the caller.</p>`}
      ${code.noLocals && html`<p class="quiet">${code.noLocals}</p>`}
    </figure>${this.#reads(row)}</li>`;
  }

  /** @param {import('./rounds.js').Loop} loop */
  #rounds({ loop, all, at, numbers }) {
    const total = numbers[numbers.length - 1];
    const choose = (/** @type {number} */ wanted) => this.#choice.set(loop, all[wanted]) && redraw();
    const type = (/** @type {{ target: HTMLInputElement }} */ { target }) => {
      // A round from the middle of a long loop leads to the next one that the tree has.
      const wanted = Math.min(total, parseInt(target.value) || numbers[at]);
      const nearest = numbers.findIndex((number) => number >= wanted);
      target.value = String(numbers[nearest]);
      choose(nearest);
    };
    // The field belongs to no form, so that Enter does not send the transaction that is being traced.
    return html`<span class="rounds"><button type="button" class="plain" aria-label="Previous round" ?disabled=${!at} @click=${() => choose(at - 1)}>‹</button>round <input form="none" aria-label="Round" inputmode="numeric" .style=${`width: ${String(total).length + 1}ch`} .value=${numbers[at]} @change=${type} /> of ${total}<button type="button" class="plain" aria-label="Next round" ?disabled=${at === all.length - 1} @click=${() => choose(at + 1)}>›</button></span>`;
  }
}
