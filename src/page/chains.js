/** Knows the cluster's other chains, searches them, and shows the switch between them. */

import { html } from './draw.js';
import { grouped, plural } from './format.js';
import { live } from './load.js';
import { place } from './place.js';
import { atAskedNode, call, nodeAt } from './rpc.js';

/**
 * @typedef {object} Chain
 * @property {string} name
 * @property {number} chainId
 * @property {?string} network
 * @property {?number} forkBlock
 * @property {number} blockNumber
 * @property {number} bytes
 * @property {?number} expiresAt
 * @property {boolean} configured
 * @property {boolean} asleep
 */

const UNKNOWN_METHOD = -32601;
const MENU_MAX = 12;
const SEARCHED_AT_ONCE = 4;

/** @type {Chain[] | undefined} */
let known;
let hasNone = false;

const listed = live(async () => {
  known = await call('chain_list').catch((/** @type {{ code?: number }} */ { code }) => {
    hasNone = code === UNKNOWN_METHOD;
    return known ?? [];
  });
});

/** Returns the chains without the main one, once they are known. They are asked for again with each change of the log. */
export function chains() {
  if (!hasNone) listed();
  return known;
}

/**
 * The node's own `url` of a chain may not be the viewer's way to it.
 *
 * @param {string} [name] none for the main chain
 */
export const chainUrl = (name) => atAskedNode(name ? `${place.main}/chain/${encodeURIComponent(name)}` : place.main);

/** @param {string} path the view that stays open in the other chain */
export function chainSwitch(path) {
  const all = chains() ?? [];
  if (!all.length) return null;
  /** @param {Partial<Chain>} chain */
  const item = ({ name, chainId }) => html`<a href="${chainUrl(name)}#/${path}" aria-current=${name === place.chain && 'true'}>${name ?? 'main chain'} <small>${chainId}</small></a>`;
  /** @param {{ currentTarget: HTMLElement }} event */
  const close = ({ currentTarget }) => currentTarget.hidePopover();
  return html`<button class="switch" popovertarget="chains" title="Switch chain">${place.chain ?? 'main chain'}</button>
    <nav id="chains" popover aria-label="Chains" @click=${close}>
      ${[{}, ...all.slice(0, MENU_MAX)].map(item)}<a href="#/chains">All ${grouped(all.length + 1)} chains</a>
    </nav>`;
}

/**
 * Returns the route of the transaction or the block with a hash at a chain's URL, or `undefined`.
 *
 * @type {(url: string, hash: string) => Promise<string | undefined>}
 */
export async function routeOfHash(url, hash) {
  if (await nodeAt(url).request('eth_getTransactionByHash', [hash])) return `/tx/${hash}`;
  return (await nodeAt(url).request('eth_getBlockByHash', [hash, false])) ? `/block/${hash}` : undefined;
}

/**
 * Searches the other chains for a hash, with the viewer's token. Sleeping chains are skipped, because a request would wake them.
 *
 * @param {string} hash
 * @returns {Promise<{ url?: string, label?: string, note?: string }>}
 */
export async function findElsewhere(hash) {
  /** @type {Partial<Chain>[]} */
  const all = [{}, ...(await call('chain_list').catch(() => []))];
  const others = all.filter(({ name }) => place.branch || name !== place.chain);
  // Forks come last, because they pass an unknown hash on to their networks.
  const awake = others.filter(({ asleep }) => !asleep).sort((a, b) => Number(Boolean(a.network)) - Number(Boolean(b.network)));
  let failed = 0;
  const search = (/** @type {Partial<Chain>} */ { name }) => routeOfHash(chainUrl(name), hash).then(
    (route) => route && { url: `${chainUrl(name)}#${route}`, label: name ? `the chain ${name}` : 'the main chain' },
    () => void failed++,
  );
  for (let at = 0; at < awake.length; at += SEARCHED_AT_ONCE) {
    const found = (await Promise.all(awake.slice(at, at + SEARCHED_AT_ONCE).map(search))).find(Boolean);
    if (found) return found;
  }
  const notes = [
    awake.length > failed && `Also searched ${plural(awake.length - failed, 'other chain')}.`,
    others.length > awake.length && `Skipped ${plural(others.length - awake.length, 'sleeping chain')}.`,
    failed && `Could not read ${plural(failed, 'chain')}.`,
  ];
  return { note: notes.filter(Boolean).join(' ') };
}
