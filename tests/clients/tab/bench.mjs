// Measures three tabs, of which two are hidden: scripts/browser.sh --bench

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { TabCluster, leaderOf, push, termOf } from './cluster.mjs';

const PUSHES = 300;
const ROUNDS = 5;

const rows = [];
const row = (name, value) => rows.push(`| ${name} | ${value} |`);
const ms = (value) => `${value < 100 ? value.toFixed(1) : value.toFixed(0)} ms`;
const middle = (values) => [...values].sort((a, b) => a - b)[values.length >> 1];

const cluster = await TabCluster.start();
try {
  const begun = performance.now();
  const first = await cluster.browser.open(cluster.url(0));
  const loaded = await first.until(() => window.mokka && performance.now());
  const bytes = await first.until(() => document.querySelector('h1') && performance.getEntriesByType('resource').reduce((sum, it) => sum + it.encodedBodySize, 0));
  const node = statSync(join(process.env.PRALINE_TAB, 'praline_bg.wasm.br')).size;
  row('first load: the node, compressed', `${(node / 1e6).toFixed(2)} MB`);
  row('first load: the page with its scripts, compressed', `${(bytes / 1e3).toFixed(0)} kB`);
  row('first load: until the tab’s node answers', ms(loaded));
  const tabs = [first, await cluster.open(1), await cluster.open(2)];
  await push(first, 'first', 1);
  row('from the first tab to a cluster that writes', ms(performance.now() - begun));
  const leader = await leaderOf(first);
  for (const [name, slot] of [['the leader’s tab', leader], ['a follower’s tab', (leader + 1) % 3]]) {
    const times = await tabs[slot].evaluate(async (count) => {
      const times = [];
      for (let number = 0; number < count; number++) {
        const started = performance.now();
        await window.mokka.logApi.push('bench', number);
        times.push(performance.now() - started);
      }
      return times.sort((a, b) => a - b);
    }, PUSHES);
    row(`a push in ${name}, p50 and p95`, `${ms(times[PUSHES >> 1])}, ${ms(times[Math.floor(PUSHES * 0.95)])}`);
  }
  for (const tab of tabs) {
    await tab.evaluate(() => {
      window.seen = {};
      window.mokka.on('log', (index) => (window.seen[index] = performance.timeOrigin + performance.now()));
    });
  }
  const sent = await first.evaluate(async (count) => {
    const sent = [];
    for (let number = 0; number < count; number++) {
      const at = performance.timeOrigin + performance.now();
      sent.push([(await window.mokka.logApi.push('all', number)).index, at]);
    }
    return sent;
  }, PUSHES);
  const seen = [];
  for (const tab of tabs) {
    await tab.until((last) => window.seen[last], sent.at(-1)[0]);
    seen.push(await tab.evaluate(() => window.seen));
  }
  row('a push until `log` in all tabs, p50', ms(middle(sent.map(([index, at]) => Math.max(...seen.map((it) => it[index])) - at))));
  const bursts = [];
  for (let round = 0; round < ROUNDS; round++) {
    bursts.push(await tabs[round % 3].evaluate(async () => {
      const started = performance.now();
      await Promise.all(Array.from({ length: 2000 }, (_, number) => window.mokka.logApi.push(`key ${number}`, number)));
      return performance.now() - started;
    }));
  }
  row('2,000 pushes at once', ms(middle(bursts)));
  const term = await termOf(first);
  await tabs[leader].close();
  const started = performance.now();
  await push(tabs[(leader + 1) % 3], 'after', 1);
  row('the leader’s tab closed, until the next push is done', ms(performance.now() - started));
  row('elections before that', term - 1);
} finally {
  await cluster.stop();
}
console.log(['| three tabs of Chromium, two of them hidden | |', '|---|--:|', ...rows].join('\n'));
