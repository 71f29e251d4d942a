/** Lists the cluster's chains, with their sizes and their ends. */

import { chains, chainUrl } from '../chains.js';
import { html, redraw } from '../draw.js';
import { byteSize, clock, duration, grouped, printable } from '../format.js';
import { copy } from '../parts.js';
import { place } from '../place.js';

/** @typedef {import('../chains.js').Chain} Chain */

export function open() {
  const timer = setInterval(redraw, 1000); // for the times that are left
  return { title: 'Chains', view, close: () => clearInterval(timer) };
}

/** @param {Chain} chain */
function endOf({ expiresAt }) {
  if (expiresAt === null) return 'never';
  return html`<time title="${clock(expiresAt)} UTC">in ${duration(Math.max(0, expiresAt - Date.now() / 1000))}</time>`;
}

/** @param {Chain} chain */
function row(chain) {
  const { name, chainId, network, forkBlock, blockNumber, bytes, asleep, configured } = chain;
  const fork = forkBlock !== null && `fork${network ? ` of ${printable(network)}` : ''} at block ${grouped(forkBlock)}`;
  return html`<tr data-row>
    <td><a class="name" href=${chainUrl(name)} aria-current=${name === place.chain && 'page'}>${name}</a>${copy(chainUrl(name), 'Copy URL')}
      <small>${[fork, configured && 'created at startup', asleep && 'asleep'].filter(Boolean).join(', ')}</small></td>
    <td class="right number">${chainId}</td>
    <td class="right number">${grouped(blockNumber)}</td>
    <td class="right number">${byteSize(bytes)}</td>
    <td class="right">${endOf(chain)}</td>
  </tr>`;
}

/** @param {Chain[]} some */
export const chainTable = (some) => html`<table class="branches chains">
  <thead><tr><th>Name</th>${['Chain ID', 'Block', 'Size', 'Expires'].map((name) => html`<th class="right">${name}</th>`)}</tr></thead>
  <tbody>${some.map(row)}</tbody>
</table>`;

function view() {
  const all = chains();
  if (!all?.length) return html`<h1>Chains</h1><p class="quiet">${all ? 'This cluster has one chain.' : '…'}</p>`;
  return html`<h1>Chains</h1>
    ${chainTable(all)}
    <p class="quiet older">These chains use ${byteSize(all.reduce((sum, { bytes }) => sum + bytes, 0))} in addition to the <a href=${chainUrl()}>main chain</a>.</p>`;
}
