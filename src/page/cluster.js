/**
 * Reads the state of the members, from themselves and from the others.
 *
 * Each member reports its state at its own port, because an isolated leader still has the role of a leader. The report of a
 * member with a connection to a majority, in the highest term, takes precedence.
 */

import { redraw } from './draw.js';
import { counted } from './format.js';
import { peerUrl, place, whereOf } from './place.js';
import { home, isAttached, nodeAt, via } from './rpc.js';
import { inTab } from './tabs.js';

const RETRY_MS = 1000; // between two tries to reach a member

export const cluster = {
  members: [], // as `describe` makes them
  leader: null,
  term: 0,
  blocked: null, // why no write can succeed now, in a node's words
  faults: [],
  faultsAllowed: false,
  gatewayPort: undefined, // of a gateway in the same process
  removed: undefined, // the name of the member that served the page, if it is one no longer
  journal: [], // newest first: {at, text, tone}
};

const views = new Map(); // what the member at an address says; `null` while it says nothing
const stops = new Map(); // the subscriptions, by address
const tried = new Map(); // when each began
const listeners = [];
let served; // the member that served this page, as it describes itself

/** Calls `listener` after each change of the cluster. */
export const onCluster = (listener) => listeners.push(listener);

/** Returns the URL of a member; `null` for one that this browser cannot reach, whose state only the other members report. */
function urlOf(member) {
  if (member.name === served?.name) return home;
  if (member.rpcAddress) return peerUrl(member, served);
  return isAttached(inTab(member.name)) ? inTab(member.name) : null;
}

/** Returns whether a view is that of the member at this address. Through a tunnel, the viewer's own cluster may answer there. */
function isOfMember(url, view) {
  const own = view.members.find(({ name }) => name === view.node);
  const known = views.get(home)?.members.find(({ name }) => name === view.node);
  return url === home || !url.startsWith('http') || !known || (known.publicKey === own?.publicKey && known.peerAddress === own.peerAddress);
}

export function watchCluster() {
  hear(home);
  setInterval(() => {
    for (const [url, view] of views) if (!view) hear(url);
  }, RETRY_MS);
}

function hear(url) {
  if (via.isRevoked || stops.has(url) || performance.now() - (tried.get(url) ?? -RETRY_MS) < RETRY_MS) return;
  tried.set(url, performance.now());
  const tell = (view) => {
    if (!view) stops.delete(url);
    if (url === home && view) served = view.members.find(({ name }) => name === view.node) ?? { name: view.node };
    views.set(url, view && isOfMember(url, view) ? view : null);
    settle();
  };
  if (!views.has(url)) views.set(url, null);
  stops.set(url, nodeAt(url).subscribe('cluster', tell));
}

/** Returns the members that others report as running, and new ones. */
function hearThose(members) {
  const urls = new Set(members.map(urlOf));
  for (const member of members) if (urlOf(member) && (member.reachable || !views.has(urlOf(member)))) hear(urlOf(member));
  for (const url of views.keys()) {
    if (url === home || urls.has(url)) continue;
    stops.get(url)?.();
    stops.delete(url);
    views.delete(url);
  }
}

const hearsMajority = ({ node, members }) => members.filter(({ name, reachable }) => name === node || reachable).length > members.length / 2;

function settle() {
  const known = [...views.values()].filter(Boolean);
  known.sort((a, b) => hearsMajority(b) - hearsMajority(a) || b.term - a.term || (b.role === 'leader') - (a.role === 'leader'));
  const [truth] = known;
  if (!truth) {
    cluster.members = cluster.members.map((member) => ({ ...member, state: 'down', head: undefined }));
    cluster.leader = null;
    return finish();
  }
  hearThose(truth.members);
  cluster.faultsAllowed = truth.faults !== null;
  cluster.faults = known.flatMap(({ node, faults }) => (faults ?? []).map((fault) => ({ ...fault, node })));
  cluster.gatewayPort = truth.gatewayPort;
  cluster.term = truth.term;
  cluster.blocked = truth.canWrite ? null : truth.reason;
  cluster.members = truth.members.map((member) => describe(member, views.get(urlOf(member)), truth));
  cluster.leader = cluster.members.find((member) => member.state === 'leader') ?? null;
  cluster.removed = cluster.leader && !cluster.members.some(({ name }) => name === served?.name) ? served?.name : undefined;
  finish();
}

function describe(member, own, truth) {
  const faults = cluster.faults.filter((fault) => fault.node === member.name);
  const has = (kind) => faults.some((fault) => fault.fault === kind);
  const others = truth.members.filter((other) => other.name !== member.name);
  const heard = member.name === truth.node || member.reachable;
  const cut = faults.find((fault) => fault.fault === 'partition');
  const alone = cut ? cut.peers.length >= others.length : !own && cluster.faults.some(({ fault, peers }) => fault === 'partition' && peers.includes(member.name));
  const leads = hearsMajority(truth) && (own ? own.role === 'leader' : truth.leader === member.name); // alone, nobody leads
  const url = urlOf(member);
  // A member that has the log up to here has the same head. A leader knows that of all, and a follower of its leader.
  const isReported = !own && member.reachable && (member.name === truth.leader || member.matchIndex >= truth.appliedIndex);
  return {
    name: member.name,
    url,
    port: member.rpcAddress?.split(':').at(-1), // a browser tab has none
    where: whereOf(member, truth.members),
    voter: member.role !== 'learner',
    state: !own && !heard ? 'down' : has('pause') ? 'paused' : alone || !heard ? 'cut' : leads ? 'leader' : member.role === 'learner' ? 'learner' : 'follower',
    believesToLead: own?.role === 'leader',
    term: own?.term ?? truth.term,
    applied: own?.appliedIndex ?? (isReported ? truth.appliedIndex : undefined),
    behind: own ? Math.max(0, truth.commitIndex - own.appliedIndex) : undefined,
    head: own?.head ?? (isReported ? truth.head : undefined),
    usage: own && { disk: own.disk, firstBlock: own.firstBlock, snapshots: own.snapshots, branches: own.branches, branchBytes: own.branchBytes },
    reporter: isReported ? truth.node : undefined,
    delay: faults.find((fault) => fault.fault === 'delay')?.milliseconds,
  };
}

const isWell = ({ state }) => state === 'leader' || state === 'follower' || state === 'learner';

function finish() {
  const well = cluster.members.filter((member) => isWell(member) && member.head && !member.reporter);
  const own = cluster.members.find((member) => member.url === home);
  const serves = own ? isWell(own) : !cluster.removed;
  via.url = serves ? home : ((well.find((member) => member === cluster.leader) ?? well[0])?.url ?? home);
  keepJournal();
  listeners.forEach((listener) => listener());
  redraw();
}

/** Names the chaos URL, branch or chain of this page, if the node no longer has it. */
export const deletedPlace = () => via.isDeleted && (place.chaos ? `Chaos URL ${place.chaos}` : place.branch ? `Branch ${place.branch}` : place.chain && `Chain ${place.chain}`);

/** Describes the current service of the cluster for clients. */
export function verdict(namedChains = 0) {
  const { members, leader, blocked } = cluster;
  if (via.isRevoked) return { title: 'The token was revoked', detail: 'Open the explorer with a valid token.', tone: 'bad' };
  if (deletedPlace()) return { title: `${deletedPlace()} is gone`, detail: 'It was deleted, has expired, or has ended with its node.', tone: 'bad' };
  if (!members.length) return { title: 'Connecting to the cluster', detail: '' };
  const voters = members.filter((member) => member.voter);
  const sick = members.filter((member) => !isWell(member));
  const alive = voters.filter(isWell).length;
  const majority = Math.floor(voters.length / 2) + 1;
  if (place.branch) {
    const isGone = sick.length > 0;
    const detail = isGone ? 'The branch was deleted, or its node is down. Branches do not survive a restart.' : `A copy of the chain in the memory of ${members[0].name}.`;
    return { title: `Branch ${place.branch}${isGone ? ' is gone' : ''}`, detail, tone: isGone ? 'bad' : undefined };
  }
  if (sick.length === members.length) {
    return { title: members.length === 1 ? 'The node is down' : 'No node answers', detail: 'You are seeing the last known state. The explorer reconnects when a node is back.', tone: 'bad' };
  }
  if (!cluster.term && sick.length) {
    const names = sick.map(({ name }) => name).join(' and ');
    return { title: `Waiting for ${names}`, detail: 'A new cluster starts once all its members are running. After that, a majority is enough.', tone: 'warn' };
  }
  if (alive < majority) {
    return { title: 'No quorum', detail: 'Writes wait, then fail. Nothing is lost, and the chain resumes once a majority is back.', tone: 'bad' };
  }
  if (!leader) return { title: 'Electing a leader', detail: 'Writes wait for the new leader and are applied exactly once.', tone: 'warn' };
  if (blocked) return { title: 'Writes wait', detail: `${blocked[0].toUpperCase()}${blocked.slice(1)}.`, tone: 'warn' };
  if (members.length === 1) {
    return { title: 'One node', detail: 'To survive the loss of a node, start Praline with --nodes 3.' };
  }
  if (!sick.length) {
    const spare = voters.length - majority;
    return { title: `${counted(members.length)} nodes, ${place.chain ? `chain ${place.chain}` : namedChains ? `${counted(namedChains + 1).toLowerCase()} chains` : 'one chain'}`, detail: `Tolerates ${counted(spare).toLowerCase()} failure${spare === 1 ? '' : 's'}.` };
  }
  const what = { cut: 'is isolated', paused: 'is paused', down: 'is down' };
  const names = sick.length === 1 ? `${sick[0].name} ${what[sick[0].state]}` : `${counted(sick.length)} nodes are unavailable`;
  const rest = members.length - sick.length;
  const cure = sick.every((member) => member.state === 'down') ? 'after a restart' : 'on return';
  return { title: `${names}. The other ${counted(rest).toLowerCase()} ${rest === 1 ? 'carries' : 'carry'} on`, detail: `They still serve reads and writes; ${sick.length === 1 ? `${sick[0].name} catches` : 'the rest catch'} up ${cure}.`, tone: 'warn' };
}

let before = new Map();
const removed = new Set(); // a member that lags may still list them
let leaderless; // since when, in milliseconds

function keepJournal() {
  const note = (text, tone) => cluster.journal.unshift({ at: new Date(), text, tone });
  const words = { down: 'down', cut: 'isolated', paused: 'paused', follower: 'stepped down' };
  for (const { name, voter } of cluster.members) if (before.size && !before.has(name) && !removed.has(name)) note(`${name} joined${voter ? '' : ' as a learner'}`);
  for (const name of before.keys()) {
    if (removed.has(name) || cluster.members.some((member) => member.name === name)) continue;
    removed.add(name);
    note(`${name} removed`, 'warn');
  }
  for (const { name, state } of cluster.members) {
    const old = before.get(name);
    if (!old || old === state || state === 'leader') continue;
    // A removal first takes a member's vote, and the members report that at different times.
    if (state === 'learner' ? isWell({ state: old }) : state === 'follower' && old === 'learner') continue;
    if (state === 'learner' || (state === 'follower' && old !== 'leader')) note(`${name} recovered`);
    else note(`${name} ${words[state]}`, isWell({ state }) ? '' : 'warn');
  }
  const { leader, term } = cluster;
  if (!leader) leaderless ??= performance.now();
  else if (before.size && before.get(leader.name) !== 'leader') {
    const gap = leaderless ? ` after ${((performance.now() - leaderless) / 1000).toFixed(1)} s without a leader` : '';
    note(`${leader.name} elected leader in term ${term}${gap}`, 'good');
  }
  if (leader) leaderless = undefined;
  before = new Map(cluster.members.map(({ name, state }) => [name, state]));
  cluster.journal.length = Math.min(cluster.journal.length, 50);
}
