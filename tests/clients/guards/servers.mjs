// The table of the programs that we ship with a port. Each starts with the user's own key and a
// provider's API key, as far as it takes them.

import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { privateKeyToAddress } from 'viem/accounts';
import { ours } from '../../npm/ganache/packages.mjs';
import { startNode, temporary } from '../../projects/node.mjs';
import { projectOf } from '../../projects/plugin/project.mjs';
import { rpc } from '../lib/nodes.mjs';
import { freePorts, praline, root, start, startGateway } from '../lib/serve.mjs';

export const OWN_KEY = '7a3c51e8b92d4f60a1c7e35b8d0f9246c5ea17b3d8f04962ae5c1b7d3f80e294';
export const OWN_ADDRESS = privateKeyToAddress(`0x${OWN_KEY}`).toLowerCase();
export const API_KEY = 'k3yOfThePr0v1der';
const BALANCE = `${10n ** 21n}`;

/** Starts a provider whose URL holds the API key, and returns that URL. */
export async function startProvider(t) {
  const { url } = await startNode(t, ['--nodes', '1', '--ephemeral']);
  const server = http.createServer(async (request, response) => {
    if (request.url !== `/v2/${API_KEY}`) return response.writeHead(401).end();
    const answer = await fetch(url, { method: 'POST', body: await text(request) });
    return response.end(await answer.text());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}/v2/${API_KEY}`;
}

const at = (port) => `http://127.0.0.1:${port}`;

function run(t, args, options) {
  const program = start(praline, args, { cwd: temporary(t), ...options });
  t.after(() => program.stop());
  return program;
}

async function nodes(t, { forkUrl, host }) {
  const port = await freePorts(2);
  const flags = `--nodes 1 --ephemeral --port ${port} --gateway ${port + 1} --host ${host}`;
  const signing = host === '127.0.0.1' ? [] : ['--anonymous', 'cheat'];
  const variables = { PRALINE_ACCOUNT: `0x${OWN_KEY},${BALANCE}`, PRALINE_FORK_URL: forkUrl };
  const program = run(t, [...flags.split(' '), ...signing], {
    env: { ...process.env, ...variables },
  });
  await program.until(/Listening on /g);
  const { gateway, url } = await startGateway(['--host', host, at(port)]);
  t.after(() => gateway.stop());
  const urlOf = async (method, options) => (await rpc(at(port), method, [options])).url;
  return {
    branch: await urlOf('branch_create', {}),
    'chaos URL': await urlOf('chaos_create', {}),
    'named chain': await urlOf('chain_create', { name: 'copy', from: 'main' }),
    '--gateway': at(port + 1),
    'praline gateway': at(new URL(url).port),
    node: at(port),
  };
}

const hardhatSettings = (forkUrl, flags) => ({
  network: {
    accounts: [{ privateKey: `0x${OWN_KEY}`, balance: BALANCE }],
    forking: { url: forkUrl },
  },
  praline: { flags },
});

function beginHardhat(t, version, args, { forkUrl, flags = [] }) {
  const project = projectOf(version);
  const script = `import { network } from 'hardhat';
    const server = await network.createServer('default', process.env.HOST, Number(process.env.PORT));
    await server.listen();
    console.log('Started');
    await server.afterClosed();`;
  writeFileSync(join(project.folder, 'serve.mjs'), script);
  const program = project.begin(args.words, {
    settings: hardhatSettings(forkUrl, flags),
    env: args.env,
  });
  t.after(() => program.stop().then(project.remove));
  return program;
}

const hardhatNode = (version) => async (t, options) => {
  const port = await freePorts(1);
  const network = version === 3 ? ['--network', 'default'] : [];
  const words = ['node', ...network, '--hostname', options.host, '--port', `${port}`];
  const program = beginHardhat(t, version, { words }, options);
  await program.until(/Account #0/g);
  return { explorer: /explorer is at (\S+)/.exec(program.output)[1], server: at(port) };
};

async function hardhatServer(t, options) {
  const port = await freePorts(1);
  const env = { HOST: options.host, PORT: `${port}` };
  await beginHardhat(t, 3, { words: ['run', '--no-compile', 'serve.mjs'], env }, options).until(
    /Started/g,
  );
  return { server: at(port) };
}

/** Keys in a package's options are test keys, so these programs hold only the API key. */
const packageServer =
  (name, optionsOf) =>
  async (t, { forkUrl, host }) => {
    const server = ours(name).server(optionsOf(forkUrl));
    t.after(() => server.close());
    await new Promise((listens, fails) =>
      server.listen(0, host, (error) => (error ? fails(error) : listens())),
    );
    return { server: at(server.address().port) };
  };

const groupedOptions = (url) => ({ fork: { url }, logging: { quiet: true } });

async function packageCluster(t, { forkUrl }) {
  const cluster = await ours('praline-node').cluster({
    ...groupedOptions(forkUrl),
    nodes: 1,
    gateway: true,
  });
  t.after(() => cluster.close());
  return { gateway: cluster.url, node: cluster.urls[0] };
}

async function tabs(t, { forkUrl }) {
  const folder = temporary(t);
  const config = `${readFileSync(join(root, 'chain-config/browser.toml'), 'utf8')}
    [fork]
    url = "${forkUrl}"
    [[account]]
    private_key = "0x${OWN_KEY}"
    balance_ether = 1000`;
  writeFileSync(join(folder, 'tabs.toml'), config);
  // No tab opens, so the node for tabs can be empty.
  mkdirSync(join(folder, 'tab'));
  writeFileSync(join(folder, 'tab/praline_bg.wasm'), '');
  const port = await freePorts(2);
  const flags = `browser --config tabs.toml --port ${port} --relay-port ${port + 1}`.split(' ');
  const env = { ...process.env, PRALINE_TAB: join(folder, 'tab') };
  await run(t, flags, { cwd: folder, env }).until(/Open each address/g);
  return { page: at(port), relay: at(port + 1) };
}

/**
 * `start` returns a program's URLs by name, and takes `forkUrl` and `host`.
 * `hasOwnKey`: whether it holds `OWN_KEY`. `isShared`: whether it can serve other machines.
 */
export const SERVERS = {
  praline: { start: nodes, hasOwnKey: true, isShared: true },
  'hardhat node 2': { start: hardhatNode(2), hasOwnKey: true, isShared: true },
  'hardhat node 3': { start: hardhatNode(3), hasOwnKey: true, isShared: true },
  "Hardhat 3's createServer": { start: hardhatServer, hasOwnKey: true, isShared: true },
  "praline-node's server": { start: packageServer('praline-node', groupedOptions), isShared: true },
  "ganache 7's server": { start: packageServer('ganache', groupedOptions), isShared: true },
  "ganache 6's server": {
    start: packageServer('ganache-core', (fork) => ({ fork })),
    isShared: true,
  },
  "praline-node's cluster": { start: packageCluster },
  'praline browser': { start: tabs, hasOwnKey: true, hasNoRpc: true },
};
