/**
 * Connects the page to members in other tabs of this browser, and shares the state of each tab.
 *
 * Requests use a `BroadcastChannel`, which only pages of this address can receive. A hidden tab answers at once: the browser
 * slows down its timers, not its messages.
 */

import { redraw } from '../draw.js';
import { attach, NoAnswer } from '../rpc.js';
import { inTab, tabs } from '../tabs.js';

const TIMEOUT_MS = 12_000;
const SILENCE_MS = 3500; // a tab sends its state every second
const LATE_MS = 100; // shorter delays are not shown

/** The member in another tab. */
class PeerTab {
  #ask;
  #calls = new Map();
  #listener;
  #state;
  #silence;

  constructor(ask) {
    this.#ask = ask;
  }

  request(method, params = [], timeout = TIMEOUT_MS) {
    return new Promise((resolve, reject) => {
      const id = crypto.randomUUID();
      const timer = setTimeout(() => this.#calls.delete(id) && reject(new NoAnswer('the other tab does not answer')), timeout);
      this.#calls.set(id, ({ result, error }) => {
        clearTimeout(timer);
        error ? reject(Object.assign(new Error(error.message), error)) : resolve(result);
      });
      this.#ask({ id, method, params });
    });
  }

  /** Only the topic `cluster` has events. They include the head. */
  subscribe(topic, listener) {
    if (topic !== 'cluster') return () => {};
    this.#listener = listener;
    this.#ask({ wants: 'state' });
    this.#wait();
    return () => (this.#listener = undefined);
  }

  receive({ id, answer, state }) {
    if (id) {
      this.#calls.get(id)?.(answer);
      return this.#calls.delete(id);
    }
    if (state) this.#listener?.((this.#state = state));
    return this.#wait();
  }

  #wait() {
    clearTimeout(this.#silence);
    this.#silence = setTimeout(() => this.lose(), SILENCE_MS);
  }

  lose() {
    const listener = this.#listener;
    this.#listener = undefined;
    listener?.(null);
  }
}

function noteOf({ isHidden, isDurable, lateMs }) {
  const notes = [isHidden && 'hidden', lateMs > LATE_MS && `late by ${lateMs} ms`, !isDurable && 'not durable'];
  return notes.filter(Boolean).join(', ');
}

/** Connects the tabs of this browser: `member` answers the others, and they answer this page. */
export function connectPeerTabs(member) {
  const channel = new BroadcastChannel(`praline:${member.config.configId}`);
  const peers = new Map();
  member.config.tabs.forEach(({ name }, slot) => {
    tabs.set(name, { href: `#${slot}` });
    if (name === member.name) return;
    const peer = new PeerTab((question) => channel.postMessage({ ...question, to: name }));
    peers.set(name, peer);
    attach(inTab(name), peer);
  });
  const tell = (message) => channel.postMessage({ from: member.name, ...message });
  let state;
  member.subscribe('cluster', (now) => now && tell({ state: (state = now) }));
  let hasEnded = false;
  member.addEventListener('failed', () => {
    hasEnded = true;
    tabs.set(member.name, { ...tabs.get(member.name), restart: () => location.reload() });
    tell({ hasEnded });
  });

  async function answer({ id, method, params, wants }) {
    if (wants === 'restart') return hasEnded && location.reload();
    if (wants) return hasEnded ? tell({ hasEnded }) : state && tell({ state });
    const answer = await member.request(method, params).then((result) => ({ result }), ({ code, message, data }) => ({ error: { code, message, data } }));
    return tell({ id, answer });
  }

  channel.onmessage = ({ data }) => {
    if (data.to === member.name) return answer(data);
    if (data.tab) {
      tabs.set(data.from, { ...tabs.get(data.from), restart: undefined, note: data.tab.isFrozen ? 'frozen' : noteOf(data.tab) });
      redraw();
    }
    if (data.isGone || data.hasEnded) {
      const restart = data.hasEnded && (() => channel.postMessage({ to: data.from, wants: 'restart' }));
      tabs.set(data.from, { ...tabs.get(data.from), note: '', restart });
      redraw();
    }
    if (data.tab?.isFrozen || data.isGone || data.hasEnded) peers.get(data.from)?.lose();
    else if (data.from) peers.get(data.from)?.receive(data);
    return undefined;
  };
  const look = () => member.setHidden(document.hidden);
  document.addEventListener('visibilitychange', look);
  look();
  document.addEventListener('freeze', () => tell({ tab: { isFrozen: true } }));
  addEventListener('pagehide', () => tell({ isGone: true }));
}
