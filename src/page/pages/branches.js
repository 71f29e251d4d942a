/** Lists the node's branches, each with a link to its own page. */

import { action, button } from '../action.js';
import { html } from '../draw.js';
import { duration, grouped } from '../format.js';
import { live } from '../load.js';
import { copy, gap, whenLoaded } from '../parts.js';
import { place } from '../place.js';
import { atAskedNode, call, via } from '../rpc.js';

/** @typedef {{ name: string, from: ?string, block: number, head: number, ttl: number }} Branch */

const PERIOD_MS = 1000;
const ROWS_MAX = 200;

export function open() {
  // No event tells of a branch.
  const branches = live(() => call('branch_list'), { periodMs: PERIOD_MS });
  return { title: 'Branches', view: () => view(branches(via.url)) };
}

/**
 * A branch lives on one node, which is the one that the page asks.
 *
 * @param {string} name
 */
const urlOf = (name) => `${atAskedNode(place.root)}/branch/${encodeURIComponent(name)}`;

/** @param {string} name */
const deleteButton = (name) => button(`delete.${name}`, {
  verb: 'Delete',
  label: `Delete ${name}`,
  plan: () => [{ method: 'branch_delete', params: [name], refusal: `The branch ${name} was already gone.` }],
  report: () => `Deleted the branch ${name}`,
});

/** @param {Branch} branch */
const row = ({ name, from, block, head, ttl }) => html`<tr data-row>
  <td><a class="name" href=${urlOf(name)} aria-current=${name === place.branch ? 'page' : null}>${name}</a>${copy(urlOf(name), 'Copy URL')}</td>
  <td>${from ?? place.chain ?? 'main chain'}, block <span class="number">${grouped(block)}</span></td>
  <td class="right number">${grouped(head)}</td>
  <td class="right">${ttl ? `${duration(ttl)} idle` : 'never'}</td>
  <td class="right">${name !== place.branch && deleteButton(name)}</td>
</tr>`;

/** @param {Branch[]} listed */
const table = (listed) => html`<table class="branches">
  <thead><tr><th>Name</th><th>From</th><th class="right">Head</th><th class="right">Ends after</th><td></td></tr></thead>
  <tbody>${listed.slice(0, ROWS_MAX).map(row)}</tbody>
</table>
${listed.length > ROWS_MAX && html`<p class="quiet older">${grouped(listed.length - ROWS_MAX)} more are left out.</p>`}`;

const none = () => html`<p class="quiet">None yet. A branch is a copy of the chain in this node’s memory, with a URL of its own.</p>`;

/** @param {import('../load.js').Cell<Branch[]>} branches */
const view = (branches) => html`
  <h1>Branches</h1>
  ${whenLoaded(branches, (/** @type {Branch[]} */ listed) => (listed.length ? table(listed) : none()))}
  <section>${action('branch', {
    words: html`Copy this chain as the branch ${gap('name', '', 'name', 16)}`,
    verb: 'Create',
    plan: ({ name }) => [{ method: 'branch_create', params: [{ name }] }],
    report: ([{ name }]) => html`<a class="plain" href=${urlOf(name)}>Open ${name}</a>`,
  })}</section>`;
