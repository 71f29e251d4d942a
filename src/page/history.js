/** Lists the transactions of an address, the newest first. */

import { firstKeptBlock } from './chain.js';
import { html, keyed, redraw } from './draw.js';
import { grouped } from './format.js';
import { fixed, live } from './load.js';
import { accounts } from './names.js';
import { age, blockLink, entryRow, whenLoaded } from './parts.js';
import { nodeAt, via } from './rpc.js';

/** @typedef {{ txs: any[], receipts: any[], lastPage: boolean, endsAtFork?: boolean }} Found */

const PAGE = 25;
/** The first search of a long chain executes its blocks, and may need several requests. */
const TIMEOUT_MS = 120_000;
const REQUESTS_MAX = 20;

/** @type {(address: string, before: number) => Promise<Found>} */
async function search(address, before) {
  for (let requests = 1; ; requests++) {
    try {
      const params = [address, before, PAGE];
      return await nodeAt(via.url).request('ots_searchTransactionsBefore', params, TIMEOUT_MS);
    } catch (error) {
      const { message } = /** @type {Error} */ (error);
      // Most providers cannot search their blocks.
      if (message.includes('has no ots_search'))
        return { txs: [], receipts: [], lastPage: true, endsAtFork: true };
      if (!message.includes('repeat it') || requests === REQUESTS_MAX) throw error;
    }
  }
}

/** @type {(address: string, last: Found, isEmpty: boolean) => string} */
function endNote(address, last, isEmpty) {
  const first = firstKeptBlock();
  if (first) return `Transactions before block ${grouped(first)} have been pruned.`;
  if (last.endsAtFork)
    return 'The forked network’s endpoint cannot list transactions from before the fork.';
  if (!isEmpty) return '';
  return `None yet. ${accounts.includes(address) ? 'The nodes can sign transactions for this account.' : ''}`;
}

/**
 * Returns the function that draws the list.
 *
 * @param {string} address
 */
export function historyOf(address) {
  let wanted = PAGE;
  const newest = live(() => search(address, 0));
  /** @type {((cursor: string) => import('./load.js').Cell<Found>)[]} */
  const older = [];
  const showMore = () => {
    wanted += PAGE;
    redraw();
  };

  /** Returns the entries that are loaded, and the last part that was asked for. */
  function collect() {
    const entries = [];
    let part = newest();
    let before = Infinity;
    for (let at = 0; part.value; at++) {
      const { txs, receipts, lastPage } = part.value;
      // While a part is loaded for a new cursor, its old value may overlap the part before it.
      const own = txs
        .map((tx, index) => ({ tx, receipt: receipts[index] }))
        .filter(({ tx }) => Number(tx.blockNumber) < before);
      entries.push(...own);
      if (lastPage || !own.length || entries.length >= wanted) break;
      const { blockNumber, blockHash } = own[own.length - 1].tx;
      before = Number(blockNumber);
      older[at] ??= fixed((cursor) => search(address, parseInt(cursor)));
      part = older[at](`${before} ${blockHash} ${firstKeptBlock()}`);
    }
    return { entries, part };
  }

  return () => {
    const { entries, part } = collect();
    const rows = entries.slice(0, wanted).map((entry) => {
      const { hash, blockNumber, blockTimestamp } = entry.tx;
      return keyed(hash, entryRow(entry, html`${blockLink(blockNumber)} ${age(blockTimestamp)}`));
    });
    /** @param {Found} found */
    const end = (found) =>
      found.lastPage && entries.length <= wanted
        ? html`<p class="quiet ${rows.length > 0 && 'older'}">${endNote(address, found, !rows.length)}</p>`
        : html`<p class="older"><button class="plain" @click=${showMore}>Show more</button></p>`;
    return html`${rows.length > 0 && html`<ol class="entries">${rows}</ol>`}${whenLoaded(part, end)}`;
  };
}
