/** Shows the values that any tab has pushed, on this tab's page and in its console. */

import { redraw } from './draw.js';
import { ownTab } from './tabs.js';

/** @typedef {{ index: number, key: string, value: unknown }} Pushed */

/**
 * Reads the recent values after each entry of the log. Entries that arrive during a read share the
 * next one, so a burst of pushes causes few reads.
 *
 * @param {{
 *   request: (method: string) => Promise<Pushed[]>,
 *   follow: (topic: string[], listener: () => void) => Promise<void>,
 * }} member
 */
export function followValues(member) {
  let isReading = false;
  let isOutdated = false;
  let shownIndex = 0;

  async function refresh() {
    isOutdated = true;
    if (isReading) return;

    isReading = true;
    while (isOutdated) {
      isOutdated = false;
      // Without a majority the read fails, and the next entry starts another one.
      await member.request('cluster_recentValues').then(show, () => {});
    }
    isReading = false;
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

  member.follow(['entries'], refresh).then(refresh, () => {});
}
