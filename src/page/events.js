/** The newest events of a contract, all of them or those of one kind. */

import { topic } from './abi.js';
import { chain, firstKeptBlock, quantity } from './chain.js';
import { html, keyed, redraw } from './draw.js';
import { grouped } from './format.js';
import { live } from './load.js';
import { age, blockLink, txLink, whenLoaded } from './parts.js';
import { call } from './rpc.js';
import { logLine } from './trace.js';

const PAGE = 12; // events that are shown at first
const REACH = 10_000; // blocks that are looked through at once
const FIRST = 16; // blocks that are looked through first: most contracts have spoken lately

/** Searches blocks from `head` down to `end`, in growing steps, until enough events are found. */
async function find(address, topics, count, head, end) {
  const logs = [];
  for (let to = head, size = FIRST; to >= end && logs.length < count; to -= size, size *= 8) {
    const from = Math.max(end, to - size + 1);
    logs.push(...(await call('eth_getLogs', { address, topics, fromBlock: quantity(from), toBlock: quantity(to) })).reverse());
  }
  return logs.slice(0, count);
}

/** Returns the view of a contract's events: a function of its artifact, if it has one. */
export function eventsOf(address) {
  let wanted = ''; // the topic; nothing for all
  let reach = REACH;
  let count = PAGE;
  const found = live(() => {
    const head = Number(chain.blocks[0].number);
    const end = Math.max(firstKeptBlock(), head - reach + 1);
    return find(address, wanted ? [wanted] : [], count, head, end).then((logs) => ({ logs, end, isFull: logs.length === count }));
  });
  const choose = ({ target }) => {
    wanted = target.value;
    redraw();
  };
  const more = (isFull) => () => {
    if (isFull) count *= 4;
    else reach *= 10;
    redraw();
  };
  return (artifact) => {
    if (!chain.blocks.length) return null;
    const kinds = artifact?.abi.filter(({ type }) => type === 'event') ?? [];
    return html`<section>
      ${kinds.length > 1 && html`<p class="switches"><select class="gap" aria-label="Events" @change=${choose}><option value="">All events</option>${kinds.map((item) => html`<option value=${topic(item)}>${item.name}</option>`)}</select></p>`}
      ${whenLoaded(found(`${chain.blocks[0].hash} ${wanted} ${count} ${reach}`), ({ logs, end, isFull }) => html`
        ${logs.length
          ? html`<ol class="logs dated">${logs.map((log) => keyed(log.blockHash + log.logIndex, html`<li><span>${blockLink(log.blockNumber)} ${log.blockTimestamp && age(log.blockTimestamp)}</span>${txLink(log.transactionHash)}<div>${logLine(log)}</div></li>`))}</ol>`
          : html`<p class="quiet">None${end ? ` since block ${grouped(end)}` : ' yet'}.</p>`}
        ${(isFull || end > firstKeptBlock()) && html`<p class="older"><button class="plain" @click=${more(isFull)}>${isFull ? 'Show more' : 'Look further back'}</button></p>`}`)}
    </section>`;
  };
}
