/** Says which chain the page's URL names, and at which addresses its viewer reaches the nodes. */

/** @typedef {{ rpcAddress?: string, peerAddress?: string }} Member */

const [, base = '', chain, kind, name, number] = /^(.*?)(?:\/chain\/([\w.-]+))?(?:\/(branch|chaos)\/([\w-]+)|\/(\d+))?\/?$/.exec(location.pathname) ?? [];

/** @param {string} path */
const rootsAt = (path) => ({ main: location.origin + path, root: location.origin + path + (chain ? `/chain/${chain}` : '') });

/**
 * `main` is the URL of the main chain, with the viewer's token, and `root` that of the chain to which the page belongs. `chain`,
 * `branch` and `chaos` are the names in the page's URL.
 */
export const place = { ...rootsAt(number && !chain ? `${base}/${number}` : base), chain, branch: kind === 'branch' ? name : undefined, chaos: kind === 'chaos' ? name : undefined };

/**
 * Recognizes the URL of a numbered branch, such as `/1`, which might also be the path of the main chain.
 *
 * @param {() => Promise<{ name: string }[]>} listBranches
 */
export async function findNumberedBranch(listBranches) {
  if (number && (await listBranches()).some((branch) => branch.name === number)) Object.assign(place, rootsAt(base), { branch: number });
}

/**
 * Finds the branch that a chaos URL serves, which its path does not name.
 *
 * @param {() => Promise<{ name: string, branch: ?string }[]>} listUrls
 */
export async function findBranchOfChaos(listUrls) {
  if (place.chaos) place.branch = (await listUrls()).find((url) => url.name === place.chaos)?.branch ?? undefined;
}

/** @param {string} host */
const isLocal = (host) => /^(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/.test(host);

/** @param {Member} member */
function addressOf({ rpcAddress }) {
  const [, host = '', port = ''] = /^(.*):(\d+)$/.exec(rpcAddress ?? '') ?? [];
  return { host, port };
}

/**
 * Returns where a member listens: its port, and its host too if the members have different ones. A tab has neither.
 *
 * @param {Member} member
 * @param {Member[]} members
 */
export function whereOf(member, members) {
  /** @param {Member} one */
  const hostOf = (one) => [one.rpcAddress, one.peerAddress].map((rpcAddress) => addressOf({ rpcAddress }).host).find((host) => host && !isLocal(host)) ?? '';
  const { port } = addressOf(member);
  return port && `${members.some((other) => other.rpcAddress && hostOf(other) !== hostOf(member)) ? hostOf(member) : ''}:${port}`;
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
