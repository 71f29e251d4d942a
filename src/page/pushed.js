/** Shows the values that any tab has pushed, on this tab's page and in its console. */

import { redraw } from './draw.js';
import { ownTab } from './tabs.js';

/** @typedef {{ index: number, key: string, value: unknown }} Pushed */

/** The time for which an entry of the log waits to share a read with later ones. */
const READ_DELAY_MS = 100;
/** The number of values that `cluster_recentValues` lists. */
const VALUES_PER_READ = 20;

/**
 * Reads the recent values when the log grows. Entries share a read, because each read asks the
 * leader and redraws the page, which slows down the writes of all tabs.
 *
 * @param {{
 *   request: (method: string) => Promise<Pushed[]>,
 *   follow: (topic: string[], listener: () => void) => Promise<void>,
 * }} member
 */
export function followValues(member) {
  let isReading = false;
  let unreadEntries = 0;
  let shownIndex = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;

  function noteEntry() {
    unreadEntries += 1;
    planRead();
  }

  function planRead() {
    if (isReading || unreadEntries === 0) return;

    // The timers of a hidden tab are slow, so a loop of pushes needs an early read to miss no
    // value. Once a burst has outrun the list, an early read would only slow the burst down.
    const listIsFillingUp =
      unreadEntries >= VALUES_PER_READ / 2 && unreadEntries <= VALUES_PER_READ;
    if (listIsFillingUp) {
      read();
    } else {
      timer ??= setTimeout(read, READ_DELAY_MS);
    }
  }

  async function read() {
    clearTimeout(timer);
    timer = undefined;
    unreadEntries = 0;

    isReading = true;
    // Without a majority the read fails, and an election adds no entry that would start another.
    await member.request('cluster_recentValues').then(show, retry);
    isReading = false;

    planRead();
  }

  /** @param {{ data?: { mayHappen?: boolean } }} error */
  function retry({ data }) {
    if (data?.mayHappen !== undefined) unreadEntries ||= 1;
  }

  /** @param {Pushed[]} values */
  function show(values) {
    const fresh = values.filter(({ index }) => index > shownIndex);
    if (fresh.length === 0) return;

    for (const { key, value } of fresh.toReversed()) console.log('pushed', key, value);
    shownIndex = fresh[0].index;
    Object.assign(ownTab, { values });
    redraw();
  }

  // The log may already hold values when the subscription begins.
  member.follow(['entries'], noteEntry).then(noteEntry, () => {});
}
