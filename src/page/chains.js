/** Knows the cluster's other chains, and shows the switch between them. */

import { answers } from './decoder.js';
import { html } from './draw.js';
import { grouped } from './format.js';
import { live } from './parts.js';
import { place } from './place.js';
import { call } from './rpc.js';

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
  if (!hasNone) listed(answers.version);
  return known;
}

/**
 * The node's own `url` of a chain may not be the viewer's way to it.
 *
 * @param {string} [name] none for the main chain
 */
export const chainUrl = (name) => (name ? `${place.main}/chain/${encodeURIComponent(name)}` : place.main);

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
