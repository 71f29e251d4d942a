// Tests the manual's alert rules with `promtool test rules`. The series are those of a real cluster's `/metrics`, so a rule
// that names a wrong metric does not fire.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { root, serve } from '../lib/serve.mjs';

const pages = ['operating', 'monitoring'].map((name) => readFileSync(join(root, `docs/${name}.md`), 'utf8'));
const [, rules] = /```yaml\n(groups:[^`]*)```/.exec(pages.join('\n'));
const folder = mkdtempSync(join(tmpdir(), 'praline-alerts-'));
after(() => rmSync(folder, { recursive: true, force: true }));

/** For each failure: the alert, the members for which it fires, and the metrics that change on those members. */
const FAILURES = {
  'a total outage': ['MemberIsDown', [0, 1, 2], { up: 0 }],
  'one member that is down': ['MemberIsDown', [1], { up: 0 }],
  'a member without a majority': ['MemberIsAway', [2], { praline_consensus_has_majority: 0 }],
  'an unreachable peer': ['MemberIsAway', [0, 1], { praline_consensus_peer_reachable: 0 }],
  'a wrong clock': ['NodeHasWarnings', [0], { praline_warnings: 1 }],
  'a nearly full disk': ['DiskIsLow', [1], { praline_disk_low: 1 }],
};
/** These depend on the disk and the load of the machine that runs the test. */
const HEALTHY = { praline_disk_low: 0, praline_warnings: 0 };

/** Returns a member's samples of the metrics in the rules, once the member is connected. */
async function scrape(url, member) {
  for (let attempt = 0; attempt < 600; attempt += 1, await sleep(100)) {
    const text = `up 1\n${await (await fetch(`${url}/metrics`)).text()}`;
    if (/^praline_consensus_(has_majority|peer_reachable\S+) 0/m.test(text)) continue;
    const lines = [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].filter(([, name]) => rules.includes(name));
    return lines.map(([, name, labels = '', value]) => ({ member, name, labels, value: HEALTHY[name] ?? Number(value) }));
  }
  throw new Error(`${url} does not reach its peers`);
}

let samples;
before(async () => {
  const cluster = await serve('three-in-one');
  samples = (await Promise.all(cluster.urls.map(scrape)).finally(cluster.stop)).flat();
});

/** Asserts that nothing fires in 15 healthy minutes, and that exactly this alert fires 10 minutes after the change. */
function assertFires(alert, members, changed) {
  const input_series = samples.map(({ member, name, labels, value }) => {
    const own = members.includes(member) ? changed : {};
    // A target that is down loses all series but `up`.
    const later = own.up === 0 && name !== 'up' ? 'stale' : `${own[name] ?? value}+0x15`;
    return { series: `${name}{job="praline",instance="${member}",${labels}}`, values: `${value}+0x15 ${later}` };
  });
  const expr = 'max by (alertname, instance) (ALERTS{alertstate="firing"})';
  const firing = members.map((member) => ({ labels: `{alertname="${alert}",instance="${member}"}`, value: 1 }));
  const promql_expr_test = [
    { expr, eval_time: '15m', exp_samples: [] },
    { expr, eval_time: '26m', exp_samples: firing },
  ];
  const tests = [{ interval: '1m', input_series, promql_expr_test }];
  writeFileSync(join(folder, 'rules.yml'), rules);
  writeFileSync(join(folder, 'test.yml'), JSON.stringify({ rule_files: ['rules.yml'], tests }));
  const { status, error, stdout, stderr } = spawnSync('promtool', ['test', 'rules', 'test.yml'], { cwd: folder, encoding: 'utf8', timeout: 60_000 });
  assert.equal(status, 0, error ?? stdout + stderr);
}

test('a healthy cluster fires no alert', () => assertFires('', [], {}));

for (const [name, failure] of Object.entries(FAILURES)) test(`${name} fires ${failure[0]}`, () => assertFires(...failure));

test('each alert of the manual has a failure in this test', () => {
  const alerts = [...rules.matchAll(/\balert: (\w+)/g)].map(([, name]) => name);
  assert.deepEqual(new Set(alerts), new Set(Object.values(FAILURES).map(([alert]) => alert)));
});
