/** Follows a transaction that a form has sent. */

import { html } from './draw.js';
import { live } from './load.js';
import { addressLink, blockLink } from './parts.js';
import { call } from './rpc.js';

/** @param {string} hash */
export const loadTransaction = (hash) =>
  Promise.all([call('eth_getTransactionByHash', hash), call('eth_getTransactionReceipt', hash)]);

/**
 * Reports the result of `eth_sendTransaction`, whose hash does not yet mean success.
 *
 * @param {string[]} results
 */
export function reportSent([hash]) {
  const found = live(() => loadTransaction(hash));
  return () => {
    const link = html`<a class="plain sent" href="#/tx/${hash}">Sent</a>`;
    const [tx, receipt] = found().value ?? [];
    if (tx === undefined) return link;
    if (!tx) return html`${link}, <em>but no longer on the chain</em>`;
    if (!receipt) return html`${link}, and pending`;
    const block = blockLink(receipt.blockNumber);
    if (receipt.status === '0x0') return html`${link}, <em>but failed in block ${block}</em>`;
    const created =
      receipt.contractAddress && html`. Deployed at ${addressLink(receipt.contractAddress)}`;
    return html`${link}, and succeeded in block ${block}${created}`;
  };
}
