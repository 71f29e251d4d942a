/**
 * Shows the simulator: the real code of a whole cluster in this tab, in virtual time.
 *
 * The address has all settings of a run, so a link reproduces it. The names are those of the program's flags:
 *
 *     #/simulator?seed=7&steps=300&conditions=none&orders=1200:kill:2
 */

import { ignoreDoubleClicks } from '../action.js';
import { chain } from '../chain.js';
import { cluster, verdict, watchCluster } from '../cluster.js';
import { html, onRedraw, redraw, render } from '../draw.js';
import { grouped, plural } from '../format.js';
import { lanes } from '../lanes.js';
import { snippet } from '../parts.js';
import { attach, home } from '../rpc.js';
import { inTab } from '../tabs.js';
import { startWorker } from './start-worker.js';

const USUAL = { seed: '1', steps: '300', conditions: 'none', orders: '' };
const MEMBERS_MAX = 7;
const LINES = 14; // of what happened
const END_MS = 1e9; // later than the end of any run
const FRAME_MAX_MS = 100; // a page that was hidden resumes where it stopped

const SPEEDS = [[0.01, '1/100 of real time'], [0.1, '1/10 of real time'], [1, 'real time'], [10, '10 times as fast']];

const FAULTS = [
  ['kill', 'Kill', 'The process ends, and starts again after a second.'],
  ['power-loss', 'Cut power', 'What was not synced is lost. What was acknowledged is on a majority’s disks.'],
  ['freeze', 'Freeze', 'The process stands still for a second, then believes that nothing happened.'],
  ['isolation', 'Isolate', 'No message reaches it or leaves it for a second.'],
  ['wipe', 'Lose disk', 'It comes back with nothing, and votes when that is safe. Refused while another one is rebuilt.'],
  ['transfer', 'Make leader', 'The leader hands over.'],
];

/** A simulated member with the interface of a node. */
class SimulatedNode {
  #listener;
  #shown = '';

  subscribe(_, listener) {
    this.#listener = listener;
    // A run that is paused or has ended sends no further state.
    const state = JSON.parse(this.#shown || 'null');
    queueMicrotask(() => this.#tell(state));
    return () => (this.#listener = undefined);
  }

  show(state) {
    const text = JSON.stringify(state);
    if (text === this.#shown) return;
    this.#shown = text;
    this.#tell(state);
  }

  #tell(state) {
    const listener = this.#listener;
    if (!state) this.#listener = undefined;
    listener?.(state);
  }
}

const members = Array.from({ length: MEMBERS_MAX }, () => new SimulatedNode());
members.forEach((member, at) => attach(at ? inTab(`node${at + 1}`) : home, member));

const worker = startWorker('simulation-worker.js');
let address; // of the run
let seen = {}; // the worker's last report
let lines = [];
let time = 0; // of the cluster, in milliseconds
let speed = SPEEDS[1][0];
let isRunning = true;
let isAsked = false; // whether the worker is at work
let fault; // to be ordered with the next message
let before;

function readAddress() {
  const given = new URLSearchParams(location.hash.split('?')[1]);
  return Object.fromEntries(Object.entries(USUAL).map(([name, value]) => [name, given.get(name) ?? value]));
}

const hashOf = (wanted) => `#/simulator?${new URLSearchParams(wanted).toString().replaceAll('%3A', ':').replaceAll('%2C', ',')}`;

const isCount = (text) => /^\d+$/.test(text) && BigInt(text) < 2n ** 64n;

function begin() {
  address = readAddress();
  [seen, lines, time, isRunning, fault] = [{}, [], 0, true, undefined];
  cluster.journal.length = 0;
  const wrong = ['seed', 'steps'].find((name) => !isCount(address[name]));
  if (wrong) {
    seen = { problem: `The ${wrong} in the address must be a whole number below 2^64.` };
    return redraw();
  }
  // A JavaScript number would round a large seed.
  const { seed, steps, conditions, orders } = address;
  return ask({ address: `{"seed":${BigInt(seed)},"steps":${BigInt(steps)},${JSON.stringify({ conditions, orders }).slice(1)}` });
}

function ask(message = {}) {
  isAsked = true;
  worker.postMessage({ ...message, until: time });
}

worker.onmessage = ({ data }) => {
  isAsked = false;
  seen = { ...seen, ...data };
  lines = [...lines, ...(data.lines ?? [])].slice(-LINES);
  if (data.report || data.problem) isRunning = false;
  if (data.nodes) {
    members.forEach((member, at) => member.show(data.nodes[data.names.indexOf(`node${at + 1}`)] ?? null));
    chain.blocks = data.blocks;
  }
  if (data.orders !== undefined && data.orders !== address.orders) {
    address.orders = data.orders;
    history.replaceState(null, '', hashOf(address));
  }
  redraw();
};

function frame(now) {
  const passed = Math.min(FRAME_MAX_MS, now - (before ?? now));
  before = now;
  if (!isAsked && !seen.problem && (isRunning || fault)) {
    if (isRunning) time += passed * speed;
    ask({ fault });
    fault = undefined;
  }
  requestAnimationFrame(frame);
}

const order = (kind, number) => {
  fault = `${kind}:${number}`;
  isRunning = true;
};

/** The result of the run, or the current state of the cluster. */
function outcome() {
  const { report, problem } = seen;
  if (problem) return { title: 'The simulator stopped', detail: problem, tone: 'bad' };
  if (!report) return verdict();
  const [asked, done] = report.operations;
  const sum = `${plural(report.faults, 'fault')}, ${grouped(done)} of ${grouped(asked)} operations done, ${grouped(report.entries)} entries in ${report.seconds.toFixed(1)} s.`;
  return report.violation
    ? { title: 'An invariant was violated', detail: `${report.violation}. ${sum}`, tone: 'bad' }
    : { title: 'Nothing was lost, and all answers were true', detail: sum };
}

const numbers = () => (seen.names ?? []).map((name) => Number(name.replace('node', '')));

const controls = () => html`<p class="actions">
  ${!seen.report && html`<button class="strong" @click=${() => ((isRunning = !isRunning), redraw())}>${isRunning ? 'Pause' : 'Go on'}</button>`}
  ${!seen.report && html`<button @click=${() => ([time, isRunning] = [END_MS, true])}>To the end</button>`}
  <select class="gap" aria-label="Speed" @change=${({ target }) => (speed = Number(target.value))}>${SPEEDS.map(([value, name]) => html`<option value=${value} ?selected=${value === speed}>${name}</option>`)}</select>
  <a href=${hashOf({ ...address, seed: isCount(address.seed) ? BigInt(address.seed) + 1n : 1, orders: '' })}>Next seed</a>
  <a href=${hashOf({ ...address, orders: '', conditions: address.conditions === 'none' ? '' : 'none' })}>${address.conditions === 'none' ? 'With faults from the seed' : 'Without faults from the seed'}</a>
</p>`;

const faults = () => html`<section><h2>Order a fault</h2><table class="faults">${FAULTS.map(([kind, name, promise]) => html`<tr>
  <th scope="row">${name}</th>
  <td class="targets">${numbers().map((number) => html`<button ?disabled=${seen.isCalm} @click=${() => order(kind, number)}>node${number}</button>`)}</td>
  <td class="promise">${promise}</td>
</tr>`)}</table></section>`;

function view() {
  const { title, detail, tone } = outcome();
  return html`
    <header class="top"><a class="mark" href="#/simulator">praline simulator</a></header>
    <main>
      <header class="opening">
        <div aria-live="polite" class=${tone ?? ''}><h1>${title}</h1><p>${detail}</p></div>
        <dl class="figures">
          <div><dt>Seed</dt><dd>${address.seed}</dd></div>
          <div><dt>Time</dt><dd>${(seen.report?.seconds ?? seen.seconds ?? 0).toFixed(3)} <small>s</small></dd></div>
          <div><dt>Answers</dt><dd>${grouped((seen.report ?? seen).operations?.[1] ?? 0)}</dd></div>
        </dl>
      </header>
      ${lanes({ linksBlocks: false })}
      ${controls()}
      ${!seen.report && faults()}
      <section class="lesson"><h2>The same run again</h2>
        <p>The address of this page has the seed and the faults that you ordered. In a clone of the sources:</p>
        ${seen.command && snippet(seen.command)}
        ${seen.report && html`<p>Both have the digest <code class="digest">${seen.report.digest}</code>: it covers every event of the run.</p>`}
      </section>
      <section><h2>What happens</h2><pre class="console">${lines.join('\n')}</pre></section>
    </main>`;
}

document.title = 'simulator · praline';
onRedraw(() => render(view(), document.body));
addEventListener('hashchange', () => (location.hash.startsWith('#/simulator') ? begin() : location.reload()));
ignoreDoubleClicks();
begin();
watchCluster();
requestAnimationFrame(frame);
