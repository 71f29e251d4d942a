/** Shows the Storage tab of a contract. */

import { action } from '../action.js';
import { chain, quantity, sync } from '../chain.js';
import { html } from '../draw.js';
import { grouped, plural, printable } from '../format.js';
import { readCount, readValue } from '../input.js';
import { live } from '../load.js';
import { contractAtBlock } from '../moment.js';
import { artifactAt, contractAt, layoutAt, NO_LAYOUT } from '../names.js';
import { addressLink, gap, trouble, whenLoaded } from '../parts.js';
import { call } from '../rpc.js';
import { membersAt, placeOf } from './places.js';
import { listOf, StorageTable } from './table.js';
import { layoutHint } from './values.js';
import { Writes } from './writes.js';

/**
 * Says which mapping entries may be missing.
 *
 * @param {Writes} writes
 */
function completeness(writes) {
  const { isBusy, hasMore, hasCreation, replayed, forkBlock } = writes;
  const problem = writes.interruption || writes.problem;
  const origin = forkBlock === null ? 'in the genesis block, a dump or pruned blocks' : `before the fork at block ${grouped(forkBlock)}`;
  return html`<p class="quiet completeness" aria-busy=${String(isBusy)}>Mappings list the entries found in ${plural(replayed, 'transaction')}.
    ${hasMore && (isBusy ? 'Searching…' : html`<b>Older transactions may have written more entries.</b> <button class="plain" @click=${() => writes.searchMore()}>Search older transactions</button>`)}
    ${problem && html`<em>Entries may be missing: ${printable(problem)}.</em>`}
    ${!hasMore && !hasCreation && (!isBusy || replayed > 0) && `Entries written ${origin} are not listed.`}
    Entries set only by cheats are not listed. You can read any entry by its key above.</p>`;
}

/** @type {(table: StorageTable, text: string) => Promise<import('./places.js').Place>} */
async function lookUp(table, text) {
  const place = await placeOf(table.layout, text, readValue);
  for (const [array, index] of place.bounds) {
    const length = await table.read(array.slot);
    if (index >= length) throw new Error(`index ${index} is out of bounds: the array’s length is ${length}`);
  }
  return place;
}

/** @param {string} text */
async function readBlock(text) {
  if (/^(latest|safe|finalized)$/.test(text.trim())) return text.trim();
  const number = await readCount(text, 'Block');
  const head = () => Number(/** @type {any} */ (chain.blocks[0])?.number);
  if (number > head()) await sync();
  if (number > head()) throw new Error(`Block: the latest block is ${grouped(head())}`);
  return quantity(number);
}

/** @param {string} address */
export function storageOf(address) {
  let [block, wanted] = ['latest', ''];
  /** @type {StorageTable | undefined} */
  let table;
  let update = () => {};
  const loadContract = () => live(async () => {
    if (block === 'latest') return null;
    if ((await call('eth_getCode', address, block)) === '0x') throw new Error('This contract did not exist yet at that block.');
    return contractAtBlock(address, block);
  });
  const loadPlace = () => live(async () => table && lookUp(table, wanted));
  let [past, found] = [loadContract(), loadPlace()];

  function close() {
    if (table) table.writes.isClosed = true;
  }

  /** @param {Record<string, string>} fields */
  async function select(fields) {
    [block, wanted, past, found] = [await readBlock(fields.block), fields.place.trim(), loadContract(), loadPlace()];
  }

  /** @param {Record<string, string>} fields */
  async function plan(fields) {
    const { slot } = await placeOf(table?.layout ?? NO_LAYOUT, fields.place.trim() || '0', readValue);
    const at = await readBlock(fields.block);
    return [{ method: 'eth_getStorageAt', params: [address, `0x${slot.toString(16)}`, at.startsWith('0x') ? Number(at) : at] }];
  }

  /** @param {any} contract as it was at the selected block */
  function tables(contract) {
    if (!chain.settings || contract.hasCode === undefined || (contract.name && !artifactAt(address, contract))) return html`<p class="quiet">…</p>`;
    const known = layoutAt(address, contract);
    const layout = known ?? NO_LAYOUT;
    const forkBlock = /** @type {any} */ (chain.settings).forkBlockNumber ?? null;
    if (!table || table.layout !== layout || table.writes.block !== block || table.writes.forkBlock !== forkBlock) {
      close();
      const search = new Writes(address, layout, block, forkBlock);
      [table, update, found] = [new StorageTable(search), live(() => search.update()), loadPlace()];
    }
    const { writes } = table;
    if (!writes.isBusy) update();
    const { value: place, error } = wanted ? found() : {};
    const others = [...writes.others.values()].sort((a, b) => (a.slot < b.slot ? -1 : 1));
    return html`${error ? trouble(error) : place && table.view('Result', listOf([place], true))}
      ${contract.proxy && html`<p class="quiet">The variables are declared by ${addressLink(contract.proxy.implementation)}. The values are stored at this address.
        ${Number(block) < forkBlock && html`<b>This is the current implementation. Before the fork, the proxy may have used a different one.</b>`}</p>`}
      ${layout.warnings.map((/** @type {string} */ warning) => html`<p class="notice" role="note">${printable(warning)}</p>`)}
      ${completeness(writes)}
      ${layout.storage.length > 0 && table.view('Variable', listOf(membersAt(layout), true))}
      ${layout.isComplete && !layout.storage.length && html`<p class="quiet older">This contract declares no storage variables.</p>`}
      ${others.length > 0 && table.view('Other written slots', { count: BigInt(others.length), at: (index) => others[index] })}
      ${layout.isDerived && layout.storage.length > 0 && html`<p class="quiet older">The artifact has no <code>storageLayout</code>, so this layout is derived from the sources.</p>`}
      ${layoutHint(known)}`;
  }

  function view() {
    const words = html`${gap('place', wanted, 'variable or slot', 30, false)} at block ${gap('block', Number(block) >= 0 ? Number(block) : block, 'block', 9)}`;
    const cell = past();
    return html`<section>
      ${action(`storage.${address}`, { kind: 'method', words, verb: 'Read', run: select, plan })}
      ${whenLoaded(cell, (/** @type {unknown} */ contract) => tables(contract ?? contractAt(address)))}
    </section>`;
  }

  return { view, close };
}
