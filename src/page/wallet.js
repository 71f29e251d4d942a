/** Adds the shown chain to a wallet in the browser (EIP-3085). */

import { chain, quantity } from './chain.js';
import { html, redraw } from './draw.js';
import { printable } from './format.js';
import { copy, rpcUrl } from './parts.js';
import { place } from './place.js';

/** @typedef {{ request: (call: { method: string, params: unknown[] }) => Promise<unknown> }} Provider */

/** @type {Map<string, Provider>} by name, as they announce themselves (EIP-6963) */
const wallets = new Map();
/** @type {unknown} */
let outcome;

export function findWallets() {
  addEventListener('eip6963:announceProvider', (event) => {
    const { info, provider } = /** @type {CustomEvent} */ (event).detail;
    wallets.set(printable(String(info.name), 40), provider);
    redraw();
  });
  dispatchEvent(new Event('eip6963:requestProvider'));
}

/** @param {Provider | undefined} provider */
async function add(provider = /** @type {any} */ (globalThis).ethereum) {
  const { chainId } = /** @type {any} */ (chain.settings);
  const chainName = ['Praline', place.chain, place.branch, place.chaos].filter(Boolean).join(' ');
  const params = [{ chainId: quantity(chainId), chainName, rpcUrls: [rpcUrl()], nativeCurrency: { name: 'Ether', symbol: 'ETH', decimals: 18 } }];
  const byHand = html`Add the network by hand, with the chain ID ${chainId}, the symbol ETH and the URL <span class="hex">${rpcUrl()}</span>${copy(rpcUrl(), 'Copy URL')}`;
  try {
    await provider?.request({ method: 'wallet_addEthereumChain', params });
    outcome = provider ? `The wallet has this chain as “${chainName}”.` : html`This browser has no wallet. ${byHand}`;
  } catch (error) {
    outcome = html`<em>The wallet answers: ${printable(String(/** @type {Error} */ (error).message))}</em><br />${byHand}`;
  }
  redraw();
}

/** @type {(name: string, provider?: Provider) => unknown} */
const button = (name, provider) => html`<button class="plain" @click=${() => add(provider)}>Add to ${name}</button>`;

/** A wallet cannot reach nodes that all run in tabs. */
export const walletButtons = () => chain.settings && rpcUrl() && html`<p class="wallets">${wallets.size ? [...wallets].map(([name, provider]) => button(name, provider)) : button('wallet')}</p>
  <p class="added" role="status">${outcome}</p>`;
