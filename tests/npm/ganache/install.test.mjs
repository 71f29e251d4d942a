// Follows the first table of docs/migrating.md, and installs the stand-ins with each manager.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { rpc } from '../../clients/lib/nodes.mjs';
import { freePorts, praline, root, start } from '../../clients/lib/serve.mjs';
import { projectOf } from '../../projects/plugin/project.mjs';
import {
  MANAGERS,
  built,
  folderWith,
  install,
  modules,
  origin,
  run,
  scratch,
} from './registry.mjs';

const [SIX, SEVEN] = [/^EthereumJS TestRPC\/v2\.13\.2/, /^Ganache\/v7/];
const VERSIONS = [
  [/ganache(-cli)? 6/, SIX],
  [/ganache 7/, SEVEN],
  [/anvil/, /^anvil/],
  [/hardhat/i, /^HardhatNetwork/],
];
/** Prints the client's version, after a request that only Praline answers. */
const REPORT = `ask('cluster_status').then(() => ask('web3_clientVersion')).then(console.log);`;

function versionOfPackage(folder, name) {
  const source = `const provider = require('${name}').provider({ quiet: true });
    const send = util.promisify(provider.send.bind(provider));
    const ask = async (method) => (await send({ method })).result;`;
  return run([process.execPath, '-e', source + REPORT], folder);
}

async function versionOfCommand(command, args = []) {
  const port = await freePorts(1);
  const node = start(command, [...args, '--port', `${port}`], { cwd: scratch });
  try {
    await node.until(/Listening on /g);
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'web3_clientVersion' });
    return (await (await fetch(`http://127.0.0.1:${port}`, { method: 'POST', body })).json())
      .result;
  } finally {
    await node.stop();
  }
}

/** Also checks that the node has the settings of the project's config. */
async function versionOfHardhatNode(version, line) {
  const [{ begin, remove }, port] = [projectOf(version), await freePorts(1)];
  const accounts = { mnemonic: `${'abandon '.repeat(11)}about`, count: 1 };
  const settings = { network: { accounts, chainId: 1337, mining: { auto: false } } };
  const flags = [
    '--hostname',
    '127.0.0.1',
    '--port',
    `${port}`,
    '--network',
    version === 2 ? 'hardhat' : 'default',
  ];
  const node = begin([...line.split(' ').slice(2), ...flags], { settings });
  try {
    await node.until(/Account #0/g);
    const ask = (method) => rpc(`http://127.0.0.1:${port}`, method);
    await ask('cluster_status');
    assert.deepEqual(
      await Promise.all(['eth_accounts', 'eth_chainId', 'hardhat_getAutomine'].map(ask)),
      [['0x9858effd232b4033e47d90003d41ec34ecaeda94'], '0x539', false],
    );
    return await ask('web3_clientVersion');
  } finally {
    await node.stop();
    remove();
  }
}

/** By the table's second column: applies a line, and returns the version that the node reports. */
const PLACES = {
  async dependencies(line) {
    const dependencies = JSON.parse(`{${line}}`);
    return versionOfPackage(await install({ dependencies }), Object.keys(dependencies)[0]);
  },
  async 'package.json'(line) {
    const { overrides } = JSON.parse(`{${line}}`);
    const name = `uses-${Object.keys(overrides)[0]}`;
    return versionOfPackage(await install({ dependencies: { [name]: '1.0.0' }, overrides }), name);
  },
  async '[config](hardhat.md)'(line, today) {
    const isTwo = today.includes('2');
    const { folder, config, passes, remove } = projectOf(isTwo ? 2 : 3);
    try {
      writeFileSync(
        join(folder, config),
        isTwo ? line : `${line} export default { plugins: [praline] };`,
      );
      const network = isTwo
        ? `require('hardhat').network`
        : `await (await import('hardhat')).network.create()`;
      writeFileSync(
        join(folder, 'ask.js'),
        `const { provider } = ${network}; const ask = (method) => provider.request({ method }); ${isTwo ? '' : 'await'} ${REPORT}`,
      );
      return (await passes(['run', '--no-compile', 'ask.js'])).trim().split('\n').at(-1);
    } finally {
      remove();
    }
  },
  async '[config](hardhat.md#running-hardhat-node)'(line) {
    await versionOfHardhatNode(3, line);
    return versionOfHardhatNode(2, line);
  },
  async 'global packages'(line) {
    const prefix = folderWith({});
    const variables = { npm_config_prefix: prefix, npm_config_registry: `${origin}/released/` };
    await run(['sh', '-c', `npm install --global ganache-cli && ${line}`], prefix, variables);
    return versionOfCommand(join(prefix, 'bin/ganache-cli'));
  },
  command: (line) => versionOfCommand(join(built, line.split(' ')[0]), line.split(' ').slice(1)),
  async 'shell, once'(line) {
    const home = folderWith({});
    const links = join(home, '.local/bin');
    mkdirSync(links, { recursive: true });
    symlinkSync(praline, join(home, 'praline'));
    await run(['sh', '-c', line], home, { HOME: home, PATH: `${home}:${process.env.PATH}` });
    return versionOfCommand(join(links, readdirSync(links)[0]));
  },
};

const [table] = /^(\|.*\n){3,}/m.exec(readFileSync(join(root, 'docs/migrating.md'), 'utf8'));
for (const row of table.trim().split('\n').slice(2)) {
  const [, today, place, line] = /^\| (.*?) \| (.*?) \| `(.*?)`/.exec(row);
  test(`the line for ${today} turns the imitation on`, async () => {
    assert.match(await PLACES[place](line, today), VERSIONS.find(([name]) => name.test(today))[1]);
  });
}

const printed = await run([join(root, 'scripts/pack.sh'), 'npm', '--out', 'packed'], scratch, {
  PRALINE_BUILT: built,
});
const linesIn = (text) => JSON.parse(`{${text.match(/"ganache[\w-]*": ".*?"/g)}}`);
const LINES = { released: linesIn(table), unreleased: linesIn(printed) };

for (const manager of Object.keys(MANAGERS)) {
  for (const [registry, { 'ganache-cli': alias, ...overrides }] of Object.entries(LINES)) {
    test(`${manager} installs the ${registry} stand-ins by alias and by override`, async () => {
      const dependencies = {
        'ganache-cli': alias,
        'uses-ganache': '1.0.0',
        'uses-ganache-core': '1.0.0',
      };
      const folder = await install({ dependencies, overrides }, manager, registry);
      assert.match(await versionOfPackage(folder, 'uses-ganache'), SEVEN);
      assert.match(await versionOfPackage(folder, 'uses-ganache-core'), SIX);
      assert.match(await versionOfPackage(folder, 'ganache-cli'), SIX);
      const alone = await install({ dependencies: { 'ganache-cli': alias } }, manager, registry);
      assert.match(await versionOfCommand(join(alone, 'node_modules/.bin/ganache-cli')), SIX);
    });
  }
}

test('ganache 7 has both commands, and their subcommands', async () => {
  const folder = await install({ dependencies: { ganache: LINES.released.ganache } });
  const command = join(folder, 'node_modules/.bin/ganache');
  assert.match(await versionOfCommand(command, ['ethereum']), SEVEN);
  assert.match(await versionOfCommand(`${command}-cli`), SEVEN);
  await run([command, 'instances', 'list'], folder);
});

test('TypeScript compiles and runs default and named imports, in both kinds of modules', async () => {
  const folder = await install({ dependencies: LINES.released });
  const source = `import seven, { provider, type Server, type ServerOptions } from 'ganache';
    import six, { server } from 'ganache-core';
    const options: ServerOptions<'ethereum'> = { wallet: { totalAccounts: 1 } };
    const made: Server<'ethereum'> = seven.server(options);
    // @ts-expect-error
    const missing = six.server({ gasLimit: 1 }).provider.request;
    console.log(typeof made.listen, typeof provider, typeof server, typeof missing);`;
  writeFileSync(join(folder, 'use.mts'), source);
  writeFileSync(join(folder, 'use.cts'), `${source} const old: six.IProviderOptions = {};`);
  const flags = [
    '--strict',
    '--module',
    'nodenext',
    '--types',
    'node',
    '--typeRoots',
    join(modules, '@types'),
  ];
  await run([join(modules, '.bin/tsc'), ...flags, 'use.mts', 'use.cts'], folder);
  for (const file of ['use.mjs', 'use.cjs']) {
    assert.equal(
      await run([process.execPath, file], folder),
      'function function function undefined',
    );
  }
});
