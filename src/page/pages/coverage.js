/** Shows what the node has measured: coverage by file, each source with its lines marked, and gas by function. */

import { html, redraw } from '../draw.js';
import { grouped, plural, printable } from '../format.js';
import { listing } from '../listing.js';
import { live } from '../load.js';
import { snippet, whenLoaded } from '../parts.js';
import { call } from '../rpc.js';
import { sh } from '../shell.js';

/** @typedef {{ line: number, hits: number, undecided?: boolean }} Item */
/** @typedef {{ path: string, hash: string, lines: Item[], functions: Item[], branches: Item[], statements: Item[], undecidedStatements: number, undecidedBranches: number }} Covered */
/** @typedef {{ builds: string[], files: Covered[], warnings: string[], gaps?: { message: string }[], text?: string }} Coverage */
/** @typedef {{ contract: string, source?: string, function: string, calls: number, min: number, median: number, max: number }} GasRow */

const ROWS_MAX = 2000;
const OPTIONAL = ['dependencies', 'tests', 'scripts'];
const MEASURES = /** @type {const} */ (['lines', 'functions', 'branches']);

/** @type {Set<string>} the optional kinds of files that the table has */
const included = new Set();
/** A report is too much work to ask for one at each block. */
const PACE = { restMs: 3000 };
/**
 * Counts the requests for new figures. Calls and other chains add to them without any event here.
 */
let version = 0;

function refresh() {
  version++;
  redraw();
}

/**
 * @param {string} [hash] of the source to show; without one, the tables
 */
export function open(hash) {
  const source = live(() => findSource(hash ?? ''), PACE);
  const coverage = live(() => call('cluster_coverage', { include: [...included] }), PACE);
  const gas = live(() => call('cluster_gas'), PACE);
  const tables = () => html`
    <h1>Coverage</h1>
    ${whenLoaded(coverage(String(version)), coverageView)}
    <section><h2>Gas by function</h2>${whenLoaded(gas(String(version)), gasView)}</section>`;
  return { title: 'Coverage', view: hash ? () => whenLoaded(source(String(version)), sourceView) : tables };
}

/** @param {string} hash */
async function findSource(hash) {
  /** @type {Coverage | null} */
  const all = await call('cluster_coverage', { include: OPTIONAL });
  const source = all?.files.find((file) => file.hash === hash)?.path;
  const report = source && (await call('cluster_coverage', { include: OPTIONAL, source }));
  // The text is that of the first file with the path.
  return report?.files[0]?.hash === hash ? { ...report, file: report.files[0] } : {};
}

// Figures

/** @type {(what: string, flag: string) => unknown} */
const howToStart = (what, flag) => html`<div class="lesson start"><p>This node does not measure ${what}. Start it with this flag in your project’s directory, then run your tests.</p>${snippet(sh`praline ${flag}`)}</div>`;

const refreshButton = () => html`<button class="plain" @click=${refresh}>Refresh</button>`;
/** @param {{ warnings: string[], gaps?: { message: string }[] }} report */
const warned = ({ warnings, gaps = [] }) => [...warnings, ...gaps.map(({ message }) => message)].map((text) => html`<p class="trouble">${printable(text, 1000)}</p>`);
/** @type {(count: number, most: number, noun: string) => unknown} */
const leftOut = (count, most, noun) => count > most && html`<p class="quiet older">Not shown: ${plural(count - most, noun)}.</p>`;

/** @param {Item[]} items */
function ratio(items) {
  const run = items.filter(({ hits }) => hits).length;
  const unknown = items.filter(({ undecided }) => undecided).length;
  // Rounded down, so that only all of them are 100%.
  return items.length ? html`${Math.floor((100 * run) / items.length)}% <small>${grouped(run)}/${grouped(items.length)}${unknown > 0 && `, ${grouped(unknown)} undecided`}</small>` : html`<span class="quiet">none</span>`;
}

/**
 * Names the kinds of builds, and counts what they hide.
 *
 * @param {string[]} builds
 * @param {Covered[]} files
 */
function buildNote(builds, files) {
  const [statements, branches] = files.reduce(([a, b], file) => [a + file.undecidedStatements, b + file.undecidedBranches], [0, 0]);
  const hidden = `${plural(statements, 'statement')} and ${grouped(branches)} ${branches === 1 ? 'branch' : 'branches'}`;
  const isListed = files.some((file) => [...file.statements, ...file.branches].some((item) => item.undecided));
  const undecided = statements + branches > 0 ? ` ${isListed ? 'Counted as not run' : 'Left out'}, because the compiled code does not show whether they ran: ${hidden}.` : '';
  return html`<p class="quiet build">${builds.length ? `Kind of build: ${printable(builds.join('; '))}.` : 'No known code has run.'}${undecided}</p>`;
}

/** @param {string} kind */
function option(kind) {
  const toggle = () => {
    if (!included.delete(kind)) included.add(kind);
    refresh();
  };
  return html`<label><input type="checkbox" .checked=${included.has(kind)} @change=${toggle} /> With ${kind}</label>`;
}

/** @param {Covered[]} files */
const cells = (files) => MEASURES.map((measure) => html`<td class="right number">${ratio(files.flatMap((file) => file[measure]))}</td>`);

/** @param {Covered} file */
const fileRow = (file) => html`<tr data-row><td><a href=${/^0x[\da-f]{64}$/.test(file.hash) && `#/coverage/${file.hash}`}>${printable(file.path)}</a></td>${cells([file])}</tr>`;

/** @param {Coverage | null} report */
function coverageView(report) {
  if (!report) return howToStart('coverage', '--coverage');
  const { builds, files } = report;
  return html`
    <p class="switches">${OPTIONAL.map(option)}${refreshButton()}</p>
    ${warned(report)}
    ${files.length
      ? html`<table class="measured">
          <thead><tr><th>File</th><th class="right">Lines</th><th class="right">Functions</th><th class="right">Branches</th></tr></thead>
          <tbody>${files.slice(0, ROWS_MAX).map(fileRow)}</tbody>
          <tfoot><tr><td>All files</td>${cells(files)}</tr></tfoot>
        </table>${leftOut(files.length, ROWS_MAX, 'file')}${buildNote(builds, files)}`
      : html`<p class="quiet older">No sources yet. The node takes them from the compiler’s artifacts (<code>--artifacts</code>).</p>`}`;
}

/** @param {GasRow} row */
const gasRow = ({ contract, source = '', function: name, calls, min, median, max }) =>
  html`<tr><td title=${source}>${printable(`${contract}.${name}`)}</td>${[calls, min, median, max].map((value) => html`<td class="right number">${grouped(value)}</td>`)}</tr>`;

/** @param {{ rows: GasRow[], warnings: string[] } | null} report */
function gasView(report) {
  if (!report) return howToStart('gas', '--gas-report');
  const { rows } = report;
  return html`
    ${warned(report)}
    ${rows.length
      ? html`<table class="measured prices">
          <thead><tr><th>Function</th>${['Calls', 'Min', 'Median', 'Max'].map((name) => html`<th class="right">${name}</th>`)}</tr></thead>
          <tbody>${rows.slice(0, ROWS_MAX).map(gasRow)}</tbody>
        </table>${leftOut(rows.length, ROWS_MAX, 'function')}`
      : html`<p class="quiet">None yet. Calls of your contracts appear here.</p>`}`;
}

// A source

/**
 * Returns the class, the count and the note of each line that has code.
 *
 * @param {Covered} file
 */
function marksOf({ lines, branches, statements }) {
  const markOf = (/** @type {Item} */ { hits, undecided }) => undecided
    ? { kind: 'undecided', count: '?', note: 'the compiled code does not show whether it ran' }
    : { kind: hits ? 'run' : 'missed', count: `${grouped(hits)}×`, note: '' };
  const marks = new Map(lines.map((item) => [item.line, markOf(item)]));
  for (const [items, note] of /** @type {const} */ ([[statements, 'a statement did not run'], [branches, 'a branch was not taken']])) {
    for (const { line, hits, undecided } of items) {
      const mark = marks.get(line);
      if (!hits && !undecided && mark && ['run', 'partly'].includes(mark.kind)) Object.assign(mark, { kind: 'partly', note });
    }
  }
  return marks;
}

/** @param {Coverage & { file?: Covered }} report */
function sourceView(report) {
  const { file, text, builds } = report;
  if (!file || typeof text !== 'string') {
    return html`<section class="lesson"><h1>Source not found</h1><p>It may have changed since, or be a test or a script, which the node does not show. <a href="#/coverage">Back to all files</a></p></section>`;
  }
  const marks = marksOf(file);
  return html`
    <header class="subject">
      <p class="crumb"><a href="#/coverage">Coverage</a></p>
      <h1 class="deed">${printable(file.path)}</h1>
    </header>
    <p class="switches">${MEASURES.map((measure) => html`<span>${ratio(file[measure])} ${measure}</span>`)}${refreshButton()}</p>
    ${warned(report)}
    <div class="covered">
      <p class="legend"><span class="run">run</span><span class="partly">partly run</span><span class="missed">missed</span>${file.lines.some((item) => item.undecided) && html`<span class="undecided">undecided</span>`}</p>
      ${listing(text, (line) => marks.get(line) ?? { count: '' }, 'Source, with the number of runs of each line')}
    </div>
    ${buildNote(builds, [file])}`;
}
