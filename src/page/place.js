/** Says which chain the page's URL names, and at which addresses its viewer reaches the nodes. */

import { home } from './rpc.js';

/** @typedef {{ rpcAddress?: string }} Member */

const [, before = home.replace(/\/$/, ''), kind, name] = /^(.*)\/(branch|chaos)\/([\w-]+)\/?$/.exec(home) ?? [];

/** `root` is the URL of the main chain, with the viewer's token. `branch` and `chaos` are the names in the page's URL. */
export const place = { root: before, branch: kind === 'branch' ? name : undefined, chaos: kind === 'chaos' ? name : undefined };

/**
 * Recognizes the URL of a numbered branch, such as `/1`, which might also be the path of the main chain.
 *
 * @param {() => Promise<{ name: string }[]>} listBranches
 */
export async function findNumberedBranch(listBranches) {
  const [, root, number] = /^(.*)\/(\d+)\/?$/.exec(location.pathname) ?? [];
  if (!number || kind || !(await listBranches()).some((branch) => branch.name === number)) return;
  Object.assign(place, { root: location.origin + root, branch: number });
}

/** @param {string} host */
const isLocal = (host) => /^(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/.test(host);

/** @param {Member} member */
function addressOf({ rpcAddress }) {
  const [, host = '', port = ''] = /^(.*):(\d+)$/.exec(rpcAddress ?? '') ?? [];
  return { host, port };
}

/**
 * Returns the URL at which the viewer reaches another member, or `null` if it is not known. A loopback address is true only on
 * the server, and what is sent to it would reach the viewer's own machine.
 *
 * @param {Member} member
 * @param {Member | undefined} own the member that served the page
 * @param {{ protocol: string, hostname: string, port: string }} [viewer] the page's location
 */
export function peerUrl(member, own, viewer = location) {
  const [{ host, port }, served] = [addressOf(member), addressOf(own ?? {})];
  // Behind a proxy or a mapped port, the viewer has only that one way in.
  const isDirect = viewer.protocol === 'http:' && (viewer.port || '80') === served.port;
  if (!host || (served.host && !isDirect)) return null;
  if (isLocal(host) && !isLocal(served.host || viewer.hostname)) return null;
  return `http://${isLocal(host) ? viewer.hostname : host}:${port}${place.root.slice(location.origin.length) || '/'}`;
}
