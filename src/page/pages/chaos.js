/** Shows the node's chaos URLs, each with the newest entries of its journal. */

import { html, redraw } from '../draw.js';
import { grouped, printable } from '../format.js';
import { live } from '../load.js';
import { copy, rpcUrl, snippet } from '../parts.js';
import { call } from '../rpc.js';
import { sh } from '../shell.js';

/** @typedef {{ index: number, fault: string, detail: string, method?: string, params?: string }} Entry */
/** @typedef {{ name: string, url: string, seed: number, profile: ?string, branch: ?string, calls: number, injected: number }} Listed */

const PERIOD_MS = 1000;
const ENTRIES_SHOWN = 30;

/** The name of the URL whose journal is shown. */
let chosen = '';

/** @returns {Promise<{ urls: Listed[], name?: string, entries: Entry[] }>} */
async function load() {
  /** @type {Listed[]} */
  const urls = await call('chaos_list');
  const { name } = urls.find((url) => url.name === chosen) ?? urls[0] ?? {};
  // A URL may be deleted between the two calls.
  return { urls, name, entries: name ? await call('chaos_journal', name).catch(() => []) : [] };
}

const loaded = live(load, { periodMs: PERIOD_MS });

/** @param {string} name */
function choose(name) {
  chosen = name;
  redraw();
}

/** @type {(listed: Listed, shown?: string) => unknown} */
const row = ({ name, url, seed, profile, branch, calls, injected }, shown) => html`<tr>
  <td><code>${url}</code> ${copy(url, 'Copy URL')}</td>
  <td>${profile ?? 'own faults'}${branch && `, on branch ${branch}`}</td>
  <td class="number">${seed}</td>
  <td class="number">${grouped(calls)}</td>
  <td class="number">${grouped(injected)}</td>
  <td><button class="plain" ?disabled=${name === shown} @click=${() => choose(name)}>Journal</button></td>
</tr>`;

/** @param {Entry} entry */
const line = ({ index, fault, detail, method, params }) =>
  html`<li><span class="quiet number">${index}</span> <b>${fault}</b> ${method && html`<code>${method} ${printable(params, 120)}</code>`} <span class="quiet">${printable(detail)}</span></li>`;

const lesson = () => html`<div class="lesson">
  <p>Give your app a URL of this chain that lags, fails and loses events like a real provider:</p>
  ${snippet(sh`cast rpc chaos_create ${'{"profile":"load-balanced"}'} -r ${rpcUrl()}`)}
</div>`;

/** @param {Awaited<ReturnType<typeof load>>} journal */
const listing = (journal) => html`
  <table>
    <tr><th>URL</th><th>Profile</th><th>Seed</th><th>Calls</th><th>Faults</th><th>Show</th></tr>
    ${journal.urls.map((url) => row(url, journal.name))}
  </table>
  <p class="quiet">${journal.entries.length ? `The newest faults of ${journal.name}:` : `${journal.name} has had no fault yet.`}</p>
  <ol class="journal">${journal.entries.slice(-ENTRIES_SHOWN).reverse().map(line)}</ol>`;

export function chaos() {
  const { value } = loaded(chosen);
  return html`<section class="chaos"><h2>Chaos URLs</h2>${value?.name && listing(value)}${lesson()}</section>`;
}
