// Tests that everyday failures show their real cause in each place where a developer looks.

import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../clients/lib/serve.mjs';
import { openBrowser } from '../../../clients/page/browser.mjs';
import { compile, publicationOf, sourcesOf } from '../../coverage/build.mjs';
import { clientOf, startNode } from '../../node.mjs';
import { projectOf } from '../../plugin/project.mjs';
import { inHardhat, inPytest, inTerminal, inVitest, onPage } from './places.mjs';
import { prepare } from './scenes.mjs';

const file = join(import.meta.dirname, 'Everyday.sol');

function assertCauses({ scenes }, texts) {
  const missing = scenes.flatMap(({ name, patterns }, index) => {
    const absent = patterns.filter(
      (pattern) => !pattern.test(texts[index].replaceAll(/\s+/g, ' ')),
    );
    return absent.length > 0 ? `${name} lacks ${absent}:\n${texts[index]}` : [];
  });
  assert.ok(missing.length === 0, missing.join('\n\n'));
}

/** A runner also lists the failures that a contract has caught. */
function assertReports(plan, texts) {
  assertCauses(plan, texts);
  const index = plan.scenes.findIndex(({ name }) => name === 'caught failure');
  assert.match(texts[index], /also failed, and was caught: Sale\.enter/);
}

test('in a project with the default build', async (t) => {
  const project = projectOf(3);
  t.after(project.remove);
  cpSync(file, join(project.folder, 'contracts/Everyday.sol'));
  await project.passes(['compile']);
  const artifactOf = (name) =>
    JSON.parse(readFileSync(join(project.folder, `artifacts/contracts/Everyday.sol/${name}.json`)));
  const node = await startNode(t, ['--nodes', '1'], { cwd: project.folder });
  const plan = await prepare(node.call, artifactOf);
  const printed = await inTerminal(node, plan.scenes);

  await t.test('the terminal', () => assertCauses(plan, printed));
  await t.test('the page', async (inner) => {
    const browser = await openBrowser();
    inner.after(() => browser.close());
    assertCauses(plan, await onPage(await browser.newPage(), printed));
  });
  await t.test('Hardhat', async () => assertReports(plan, await inHardhat(project, plan)));
  await t.test('vitest', async () => assertReports(plan, await inVitest(t, project, plan)));
  await t.test('pytest', async () => assertReports(plan, await inPytest(project, plan)));
  await t.test('hardhat node', async (inner) => {
    const port = await freePorts(1);
    const program = project.begin(['node', '--hostname', '127.0.0.1', '--port', `${port}`]);
    inner.after(() => program.stop());
    await program.until(/Account #19/g);
    const { call } = clientOf(`http://127.0.0.1:${port}`);
    for (const sent of plan.setup) await call('eth_sendTransaction', sent);
    assertCauses(plan, await inTerminal({ call, program }, plan.scenes));
  });
});

for (const viaIR of [false, true]) {
  test(`with the optimizer${viaIR ? ' and viaIR' : ''}`, async (t) => {
    const sources = sourcesOf(file);
    const output = await compile({ file, solc: 'solc', created: [] }, sources, {
      viaIR,
      optimizer: { enabled: true },
    });
    const publication = publicationOf(output, sources);
    const node = await startNode(t, ['--nodes', '1', '--no-artifacts']);
    await node.call('cluster_publish', publication);
    const plan = await prepare(node.call, (name) =>
      publication.contracts.find((contract) => contract.name === name),
    );
    assertCauses(plan, await inTerminal(node, plan.scenes));
  });
}
