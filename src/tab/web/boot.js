/**
 * Starts this tab's node, and shows the page with it.
 *
 * The number in the address selects the member: `#0`, `#1`, `#2`. Each tab keeps its own while it is open. `#/simulator` is
 * another page.
 */

import { followValues } from '../pushed.js';
import { attach, home } from '../rpc.js';
import { ownTab } from '../tabs.js';
import { connectPeerTabs } from './peer-tabs.js';
import { ProviderRpcError, SlotTaken, startMember } from './provider.js';
import { readStores } from './stores.js';

const SLOT = /^#\/?(\d{1,2})$/;
const SIMULATOR = /^#\/simulator\b/;
const KEPT = 'praline.slot';
const RECOVERY_PATIENCE_MS = 3000;
const RELAY_PATIENCE_MS = 2000; // a reloaded page is refused until the old one is gone

const said = document.body.appendChild(document.createElement('p'));
said.className = 'notice';
said.role = 'status';
said.textContent = 'Starting this tab’s node';

function wantedSlot() {
  const inAddress = SLOT.exec(location.hash)?.[1];
  const slot = inAddress ?? sessionStorage.getItem(KEPT);
  return slot === null ? undefined : Number(slot);
}

function explain(error) {
  addEventListener('hashchange', () => location.reload());
  if (!(error instanceof SlotTaken)) {
    said.textContent = `This tab’s node did not start: ${error.message}`;
    return;
  }
  const [free] = error.free;
  said.textContent = `${error.message[0].toUpperCase()}${error.message.slice(1)}. `;
  if (free === undefined) {
    said.append(error.isOfTab ? 'All members for tabs are taken. Use one of those tabs, or close one and load this page again.' : 'It is a native node or does not exist, and the members for tabs are all open.');
    return;
  }
  const link = said.appendChild(document.createElement('a'));
  link.href = `#${free}`;
  link.textContent = `Run member #${free} here`;
}

/** The names of the library that this cluster replaces, as its tutorial uses them. */
function mokkaOf(member) {
  const getInfo = () => member.request('cluster_info');
  return {
    logApi: { push: (key, value = null) => member.request('cluster_push', [key, value]) },
    on(name, listener) {
      if (name === 'log') {
        member.follow(['entries'], ({ index }) => listener(index)).catch(() => {});
      } else if (name === 'error') {
        member.addEventListener('failed', ({ detail }) => listener(new Error(detail)));
      } else {
        throw new Error(`there is no event “${name}”; “log” tells of each entry, and “error” of the node’s end`);
      }
    },
    getDb: () => ({ getState: () => ({ getInfo }) }),
  };
}

/** Keeps the digits of an integer that a JavaScript number would round. */
const keepDigits = (_, value, { source } = {}) => (typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? JSON.rawJSON(source) : value);

/** Calls a method whose result is only shown. */
async function requestExactly(member, method) {
  const { result, error } = JSON.parse(await member.send(JSON.stringify({ jsonrpc: '2.0', id: 1, method })), keepDigits);
  if (error) throw new ProviderRpcError(error);
  return result;
}

/** Shows why the tab has no connection to the others, if that lasts. */
function watchRelay(member) {
  const notice = document.createElement('p');
  notice.className = 'notice';
  notice.role = 'status';
  let timer;
  member.addEventListener('unregistered', ({ detail }) => {
    notice.textContent = detail ? `The relay refuses this tab: ${detail}.` : 'The relay does not answer: is `praline browser` still running? This tab connects again by itself.';
    timer ??= setTimeout(() => document.body.prepend(notice), RELAY_PATIENCE_MS);
  });
  member.addEventListener('registered', () => {
    clearTimeout(timer);
    timer = undefined;
    notice.remove();
  });
}

/** Says how to start over while this tab waits for a chain of which a native member has a copy. */
async function watchRecovery(member) {
  const { members } = await readStores(member.config.server);
  const names = members.filter(({ isNative, hasData }) => isNative && hasData).map(({ name }) => name);
  if (names.length === 0) return;
  const notice = document.createElement('p');
  notice.className = 'notice';
  notice.role = 'status';
  notice.textContent = `This tab has no data, and waits for a majority that has the chain of ${names.join(' and ')}. To start over instead, stop \`praline browser\`, delete the data that it names at its start, and run it again.`;
  try {
    for (;;) {
      await new Promise((next) => setTimeout(next, RECOVERY_PATIENCE_MS));
      if ((await member.request('cluster_status')).term > 0) return;
      document.body.prepend(notice);
    }
  } finally {
    notice.remove();
  }
}

/** The message after the end of the node: a panic, a full disk, or an injected fault. */
function mourn(reason) {
  said.textContent = `This tab’s node has ended: ${reason}. `;
  const button = said.appendChild(document.createElement('button'));
  button.className = 'plain';
  button.textContent = 'Start it again';
  button.onclick = () => location.reload();
  document.body.prepend(said);
}

async function startNode() {
  const query = new URLSearchParams(location.search);
  const member = await startMember({ slot: wantedSlot(), level: Number(query.get('log') ?? 2), token: query.get('token') });
  sessionStorage.setItem(KEPT, member.slot);
  window.name = `praline-${member.name}`;
  if (!SLOT.test(location.hash) && !location.hash) history.replaceState(null, '', `#${member.slot}`);
  addEventListener('hashchange', () => {
    if (SIMULATOR.test(location.hash)) return location.reload();
    const slot = SLOT.exec(location.hash)?.[1];
    if (slot === undefined || Number(slot) === member.slot) return undefined;
    sessionStorage.setItem(KEPT, slot);
    return location.reload();
  });
  window.mokka = mokkaOf(member);
  window.praline = member;
  window.ethereum ??= member.provider;
  member.follow(['entries'], (entry) => console.log(entry)).catch(() => {});
  ownTab.name = member.name;
  followValues({ follow: (topic, listener) => member.follow(topic, listener), request: (method) => requestExactly(member, method) });
  watchRelay(member);
  watchRecovery(member).catch(() => {});
  attach(home, member);
  connectPeerTabs(member);
  member.addEventListener('failed', ({ detail }) => mourn(detail));
  await import('../app.js');
  if (member.isDurable) {
    said.remove();
    navigator.storage.persist?.();
  } else {
    said.textContent = 'This browser gives the page no storage here: the node’s data is gone with the tab.';
  }
}

if (SIMULATOR.test(location.hash)) {
  said.textContent = 'Starting the simulator';
  await import('./simulation.js');
  said.remove();
} else {
  await startNode().catch(explain);
}
