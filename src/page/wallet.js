/** Adds the shown chain to a wallet in the browser (EIP-3085). */

import { chain, quantity } from './chain.js';
import { html, redraw } from './draw.js';
import { printable } from './format.js';
import { copy, rpcUrl } from './parts.js';
import { place } from './place.js';
import { call } from './rpc.js';

/** @typedef {{ request: (call: { method: string, params: unknown[] }) => Promise<any> }} Provider */

/** @type {Map<string, Provider>} by name, as they announce themselves (EIP-6963) */
const wallets = new Map();
/** @type {unknown} */
let outcome;

export function findWallets() {
  addEventListener('eip6963:announceProvider', (event) => {
    const { info, provider } = /** @type {CustomEvent} */ (event).detail;
    // The node of a tab announces itself, too.
    if (provider.isPraline) return;
    wallets.set(printable(String(info.name), 40), provider);
    redraw();
  });
  dispatchEvent(new Event('eip6963:requestProvider'));
}

/**
 * Returns why the wallet may be on another chain. A wallet that knows the chain ID reports success and keeps its own URL, so
 * only a block that no other chain has is proof.
 *
 * @param {Provider} provider
 */
async function findDoubt(provider) {
  const theirs = await provider.request({ method: 'eth_getBlockByNumber', params: ['latest', false] });
  const ours = theirs && (await call('eth_getBlockByNumber', theirs.number, false));
  if (!ours || ours.hash !== theirs.hash) return 'The wallet is on another chain. Select this URL in your wallet before you send a transaction.';
  if (place.chaos) return 'The wallet has these blocks, but may use another URL for them.';
  const { forkBlockNumber } = await call('cluster_settings');
  /** @type {{ name: string, from?: string, block: number }[]} */
  const branches = await call('branch_list').catch((/** @type {Error} */ error) => (place.branch ? Promise.reject(error) : []));
  const related = branches.filter(({ name, from }) => !place.branch || [name, from].includes(place.branch));
  const lastShared = Math.max(forkBlockNumber ?? -1, ...related.map(({ block }) => block));
  return Number(ours.number) > lastShared ? '' : 'The wallet may be on another chain with the same blocks. Mine a block and try again.';
}

/** @returns {Provider | undefined} */
function injectedWallet() {
  const { ethereum } = /** @type {any} */ (globalThis);
  return ethereum?.isPraline ? undefined : ethereum;
}

/** @param {Provider | undefined} provider */
async function add(provider = injectedWallet()) {
  const { chainId } = /** @type {any} */ (chain.settings);
  const chainName = ['Praline', place.chain, place.branch, place.chaos].filter(Boolean).join(' ');
  const params = [{ chainId: quantity(chainId), chainName, rpcUrls: [rpcUrl()], nativeCurrency: { name: 'Ether', symbol: 'ETH', decimals: 18 } }];
  const byHand = html`Add the network by hand, with the chain ID ${chainId}, the symbol ETH and the URL <span class="hex">${rpcUrl()}</span>${copy(rpcUrl(), 'Copy URL')}`;
  try {
    await provider?.request({ method: 'wallet_addEthereumChain', params });
    const doubt = provider ? await findDoubt(provider) : 'This browser has no wallet.';
    outcome = doubt ? html`<em>${doubt}</em> ${byHand}` : `The wallet has this chain as “${chainName}”.`;
  } catch (error) {
    outcome = html`<em>The wallet answers: ${printable(String(/** @type {Error} */ (error).message))}</em><br />${byHand}`;
  }
  redraw();
}

/** @type {(name: string, provider?: Provider) => unknown} */
const button = (name, provider) => html`<button class="plain" @click=${() => add(provider)}>Add to ${name}</button>`;

function warning() {
  const { chainId, forkChainId } = /** @type {any} */ (chain.settings);
  return chainId === forkChainId && ![1337, 31337].includes(chainId) ? html`<p class="added"><em>This fork has its network's chain ID, so a wallet may stay on that network
    and spend real money.</em> Start a new fork with <code>--chain-id 31337</code> to avoid that.</p>` : '';
}

/** A wallet cannot reach nodes that all run in tabs. */
export const walletButtons = () => chain.settings && rpcUrl() && html`<p class="wallets">${wallets.size ? [...wallets].map(([name, provider]) => button(name, provider)) : button('wallet')}</p>
  ${warning()}<p class="added" role="status">${outcome}</p>`;
