/** Lists the node's branches, each with a link to its own page. */

import { html, redraw } from '../draw.js';
import { duration, grouped } from '../format.js';
import { action, copy, gap, rpcUrl, trouble } from '../parts.js';
import { place } from '../place.js';
import { home, nodeAt } from '../rpc.js';
import { sh } from '../shell.js';

/** @typedef {{ name: string, from: ?string, block: number, head: number, ttl: number }} Branch */

const PERIOD_MS = 1000;
const ROWS_MAX = 200;

/** @type {Branch[] | undefined} */
let branches;
/** @type {unknown} */
let problem;

/**
 * A branch lives on one node, so these requests never go to another member.
 *
 * @param {string} method
 * @param {...unknown} params
 */
const atHome = (method, ...params) => nodeAt(home).request(method, params);

async function refresh() {
  // An outage has its own notice.
  branches = await atHome('branch_list').catch(() => branches);
  redraw();
}

export function open() {
  // No event tells of a branch.
  const timer = setInterval(refresh, PERIOD_MS);
  problem = undefined;
  refresh();
  return { title: 'Branches', view, close: () => clearInterval(timer) };
}

/** @param {string} name */
const urlOf = (name) => `${place.root}/branch/${encodeURIComponent(name)}`;

/** @param {string} name */
async function remove(name) {
  problem = await atHome('branch_delete', name).then(() => undefined, (/** @type {unknown} */ error) => error);
  await refresh();
}

/** @param {Branch} branch */
const row = ({ name, from, block, head, ttl }) => html`<tr data-row>
  <td><a class="name" href=${urlOf(name)} aria-current=${name === place.branch ? 'page' : null}>${name}</a>${copy(urlOf(name), 'Copy URL')}</td>
  <td>${from ?? place.chain ?? 'main chain'}, block <span class="number">${grouped(block)}</span></td>
  <td class="right number">${grouped(head)}</td>
  <td class="right">${ttl ? `${duration(ttl)} idle` : 'never'}</td>
  <td class="right">${name !== place.branch && html`<button class="plain" aria-label="Delete ${name}" @click=${() => remove(name)}>Delete</button>`}</td>
</tr>`;

/** @param {Branch[]} listed */
const table = (listed) => html`<table class="branches">
  <thead><tr><th>Name</th><th>From</th><th class="right">Head</th><th class="right">Ends after</th><td></td></tr></thead>
  <tbody>${listed.slice(0, ROWS_MAX).map(row)}</tbody>
</table>
${listed.length > ROWS_MAX && html`<p class="quiet older">${grouped(listed.length - ROWS_MAX)} more are left out.</p>`}`;

const view = () => html`
  <h1>Branches</h1>
  ${branches?.length ? table(branches) : html`<p class="quiet">${branches ? 'None yet. A branch is a copy of the chain in this node’s memory, with a URL of its own.' : '…'}</p>`}
  ${problem ? trouble(problem) : null}
  <section>${action('branch', /** @type {any} */ ({
    words: html`Copy this chain as the branch ${gap('name', '', 'name', 16)}`,
    verb: 'Create',
    run: async (/** @type {{ name: string }} */ { name }) => {
      await atHome('branch_create', { name });
      await refresh();
      return html`<a href=${urlOf(name)}>Open ${name}</a>`;
    },
    command: (/** @type {{ name?: string }} */ { name = '…' }) => sh`cast rpc branch_create ${JSON.stringify({ name })} -r ${rpcUrl()}`,
  }))}</section>`;
