// Runs the scenes in the places where people look, and returns the text that each scene shows
// there.

import { once } from 'node:events';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { praline, root, start } from '../../../clients/lib/serve.mjs';
import { temporary } from '../../node.mjs';

export async function inTerminal({ call, program }, scenes) {
  const texts = [];
  for (const { method, params } of scenes) {
    program.output = '';
    const outcome = await call(method, ...params).catch((error) => error);
    const isRefused = method !== 'eth_call' && outcome instanceof Error;
    await program.until(isRefused ? /Error: .*\n/g : /Debug: /g);
    texts.push(program.output);
  }
  return texts;
}

/** Follows the terminal's links. A transaction that the node refuses has no page. */
export async function onPage(page, terminalTexts) {
  const texts = [];
  for (const text of terminalTexts) {
    const link = /Debug: (\S+)/.exec(text)?.[1];
    if (link) {
      await page.goto('about:blank');
      await page.goto(link);
      await page.locator('header.subject :is(.stack, .check)').first().waitFor();
    }
    texts.push(link ? await page.locator('header.subject').innerText() : text);
  }
  return texts;
}

/** Returns the longest part of a runner's output that follows the name of each test. */
function sections(output, scenes) {
  const parts = output.split(/(?=scene_\d+_)/);
  return scenes.map(
    (_, index) =>
      parts
        .filter((part) => part.startsWith(`scene_${index}_`))
        .sort((a, b) => b.length - a.length)[0] ?? output,
  );
}

async function outputOf(command, args, cwd, variables) {
  const env = { PATH: process.env.PATH, PRALINE_BINARY: praline, NO_COLOR: '1', ...variables };
  const program = start(command, args, { cwd, env });
  await once(program.child, 'close');
  return program.output;
}

/** Each test fails: by the error of its request, or else by an assertion. */
const suite = (plan, parameters = '') => `const { setup, scenes } = ${JSON.stringify(plan)};
  scenes.forEach(({ method, params }, index) => it('scene_' + index + '_', async (${parameters}) => {
    await request({ method, params });
    throw new Error('wrong result ' + index);
  }));`;
const SETUP = `for (const sent of setup) await request({ method: 'eth_sendTransaction', params: [sent] });`;

export async function inHardhat(project, plan) {
  writeFileSync(
    join(project.folder, 'specs/everyday.js'),
    `import { network } from 'hardhat';
    const { provider } = await network.connect();
    const request = (call) => provider.request(call);
    ${suite(plan)} ${SETUP}`,
  );
  return sections(
    (await project.run(['test', 'mocha', '--no-compile', 'specs/everyday.js'])).output,
    plan.scenes,
  );
}

export async function inVitest(t, project, plan) {
  const cwd = temporary(t);
  const imports = `import { branchFixture, startNode } from 'praline-node/vitest'; import { http } from 'viem';`;
  const files = {
    'vitest.config.mjs':
      "export default { test: { globalSetup: './setup.mjs', testTimeout: 60_000 } };",
    'setup.mjs': `${imports} export default async () => {
      const { url, close } = await startNode({ flags: ['--artifacts', ${JSON.stringify(project.folder)}] });
      const { request } = http(url)({}), setup = ${JSON.stringify(plan.setup)};
      ${SETUP} return close; }`,
    'everyday.test.mjs': `${imports} import { test } from 'vitest';
      const it = test.extend({ request: branchFixture((url) => http(url)({}).request) });
      ${suite(plan, '{ request }')}`,
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text);
  cpSync(join(root, 'src/npm'), join(cwd, 'node_modules/praline-node'), { recursive: true });
  for (const name of ['viem', 'vitest', 'ws']) {
    symlinkSync(join(root, 'tests/recipes/node_modules', name), join(cwd, 'node_modules', name));
  }
  const output = await outputOf(process.execPath, ['node_modules/vitest/vitest.mjs', 'run'], cwd);
  return sections(output.replaceAll(/^ +\d+\|.*/gm, ''), plan.scenes);
}

export async function inPytest({ folder }, plan) {
  writeFileSync(join(folder, 'plan.json'), JSON.stringify(plan));
  writeFileSync(
    join(folder, 'test_everyday.py'),
    `import json, pytest
from praline_node import PralineProvider
from web3 import Web3
plan = json.load(open("plan.json"))
request = Web3(PralineProvider()).manager.request_blocking
for sent in plan["setup"]: request("eth_sendTransaction", [sent])

@pytest.mark.parametrize("index", range(len(plan["scenes"])), ids="scene_{}_".format)
def test(index):
    scene = plan["scenes"][index]
    assert not request(scene["method"], scene["params"] + ["latest"] * (scene["method"] == "eth_call"))
`,
  );
  const args = [
    '-B',
    '-m',
    'pytest',
    '--tb=short',
    '-p',
    'praline_node._plugin',
    'test_everyday.py',
  ];
  return sections(
    await outputOf(process.env.PRALINE_PYTHON, args, folder, {
      PYTHONPATH: join(root, 'src/python'),
    }),
    plan.scenes,
  );
}
