// Starts what the suites run against: anvil, or Praline as one node, as three in a process, as three processes, as a fork,
// or as a branch.

import { execFileSync, spawn } from 'node:child_process';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rpc } from './nodes.mjs';

/** Where the project is. */
export const root = fileURLToPath(new URL('../../../', import.meta.url));

/** The program under test. */
export const praline = process.env.PRALINE ?? join(root, 'target/debug/praline');

/** Whether that program is for Windows. `scripts/test_system.sh` runs it under Wine. */
export const isWindows = process.platform === 'win32' || process.env.PRALINE_TEST_SYSTEM === 'windows';

/** Notes for `scripts/test.sh` why a test cannot run, and returns the reason. */
export function skipped(/** @type {string} */ name, /** @type {string} */ reason) {
  if (process.env.PRALINE_SKIPS) appendFileSync(process.env.PRALINE_SKIPS, `${name}: ${reason}\n`);
  return reason;
}

/** Creates an `admin` token as the owner of a restricted node, and returns the URL with that token. */
export function adminUrl(/** @type {string} */ url) {
  const args = ['token', 'create', 'owner', '--role', 'admin', '--url', url];
  return `${url}/t/${execFileSync(praline, args, { encoding: 'utf8' }).trim()}`;
}

/** The program of an npm package of Foundry for this machine. */
export function foundry(tool) {
  const folder = tool === 'forge' ? 'tests/projects/' : 'tests/clients/';
  const machine = `${process.platform}-${{ x64: 'amd64' }[process.arch] ?? process.arch}`;
  const program = process.platform === 'win32' ? `${tool}.exe` : tool;
  try {
    return createRequire(join(root, folder)).resolve(`@foundry-rs/${tool}-${machine}/bin/${program}`);
  } catch {
    throw new Error(`${tool} for ${machine} is missing: scripts/test.sh clients-install projects-install`);
  }
}

const isFree = (port) =>
  new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1' }, () => server.close(() => resolve(true)));
  });

/** Runners that run side by side get separate ranges, because a port is free until its node starts, and during a restart. */
const [lowestPort, highestPort] = (process.env.PRALINE_TEST_PORTS ?? '11000-30000').split('-').map(Number);

/** The first of `count` free ports in a row, below the range from which the system gives out ports. */
export async function freePorts(count) {
  for (let attempt = 0; attempt < 1000; attempt += 1) {
    const first = lowestPort + Math.floor(Math.random() * (highestPort - lowestPort - count));
    const free = await Promise.all(Array.from({ length: count }, (_, step) => isFree(first + step)));
    if (free.every(Boolean)) return first;
  }
  throw new Error(`no ${count} free ports in a row`);
}

/** A running program whose lines on stdout can be waited for. */
export class Program {
  constructor(command, args, options = {}) {
    this.output = '';
    this.waiting = new Set();
    this.child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options });
    this.ended = new Promise((resolve) => {
      this.child.once('exit', (code, signal) => resolve({ code, signal }));
      this.child.once('error', (error) => resolve({ error }));
    });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        if (this.output.length < 1 << 20) this.output += text;
        for (const check of this.waiting) check();
      });
    }
  }

  /** Waits until the output holds `count` times what `pattern` (global) finds. */
  async until(pattern, count = 1, limitMs = 60_000) {
    let check;
    const found = new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`no ${pattern} within ${limitMs} ms:\n${this.output}`)), limitMs);
      check = () => {
        if ((this.output.match(pattern) ?? []).length < count) return;
        clearTimeout(timer);
        resolve();
      };
      this.ended.then((end) => {
        clearTimeout(timer);
        reject(new Error(`ended (${JSON.stringify(end)}) before ${pattern}:\n${this.output}`));
      });
    });
    this.waiting.add(check);
    check();
    try {
      await found;
    } finally {
      this.waiting.delete(check);
    }
  }

  /** Returns the resident memory of the process in KiB. macOS has no /proc, so this asks `ps`. */
  residentKib() {
    return Number(execFileSync('ps', ['-o', 'rss=', '-p', `${this.child.pid}`], { encoding: 'utf8' }));
  }

  async stop() {
    // Wine turns SIGINT into Ctrl-C; SIGTERM would kill.
    this.child.kill(isWindows ? 'SIGINT' : 'SIGTERM');
    const timer = setTimeout(() => this.child.kill('SIGKILL'), 10_000);
    const end = await this.ended;
    clearTimeout(timer);
    return end;
  }
}

/** A machine in its worst hour may take longer than the default for what is not a matter of time at all. */
const patience = ['--write-timeout', '30000'];

/** Every program started here, so that none outlives this process. */
const running = new Set();
process.on('exit', () => running.forEach((program) => program.child.kill('SIGKILL')));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));

export function start(command, args, options) {
  const program = new Program(command, args, options);
  running.add(program);
  program.ended.then(() => running.delete(program));
  return program;
}

/** Starts the program of tests/go/cmd/gethnode, which PRALINE_GETH names. It prints its URL. */
export function startGeth(args) {
  if (!process.env.PRALINE_GETH) throw new Error('geth is missing: run scripts/test.sh geth-forks');
  return start(process.env.PRALINE_GETH, args, { stdio: 'pipe' });
}

/** Starts `praline gateway` on a free port, and returns it with its URL. */
export async function startGateway(args, options) {
  const gateway = start(praline, ['gateway', '--port', '0', ...args], options);
  await gateway.until(/Listening on .*\n/g);
  return { gateway, url: `http://${/Listening on (.*)/.exec(gateway.output)[1]}` };
}

/**
 * Starts a target; answers its addresses and how to stop it. `chainId`: other than 31337. `blockTimeSeconds`: blocks by
 * the clock and not for each transaction.
 */
export async function serve(target, { chainId, blockTimeSeconds, nodeFlags = patience } = {}) {
  if (target === 'gateway') {
    const cluster = await serve('three', { chainId, blockTimeSeconds, nodeFlags });
    const { gateway, url } = await startGateway(cluster.urls);
    const stop = () => Promise.all([gateway.stop(), cluster.stop()]);
    return { ...cluster, members: cluster.urls, urls: [url], gateway, stop };
  }
  if (target === 'branch') {
    const parent = await serve('three-in-one', { chainId, blockTimeSeconds });
    return { ...parent, urls: [(await rpc(parent.urls[1], 'branch_create')).url] };
  }
  const folder = mkdtempSync(join(tmpdir(), 'praline-clients-'));
  const programs = [];
  const listening = /Listening on /g;
  const chain = [...(chainId ? ['--chain-id', `${chainId}`] : []), ...(blockTimeSeconds ? ['--block-time', `${blockTimeSeconds}`] : [])];
  const stop = async () => {
    await Promise.all(programs.map((program) => program.stop()));
    rmSync(folder, { recursive: true, force: true });
  };
  /** Starts a node of three for the first time, or after its end. */
  const restart = (index) => {
    programs[index] = start(praline, ['node', '--config', 'cluster.toml', '--node', `node${index + 1}`, ...nodeFlags], { cwd: folder });
  };
  try {
    let count = 1;
    let port;
    if (target === 'anvil') {
      port = await freePorts(1);
      programs.push(start(foundry('anvil'), ['--port', `${port}`, ...chain]));
      await programs[0].until(listening);
    } else if (['fork', 'archive-geth', 'pruned-geth'].includes(target)) {
      // Three nodes on a fork of another chain with the same id and accounts.
      count = 3;
      port = await freePorts(count + 1);
      const own = ['--ephemeral', ...patience];
      if (target === 'fork') {
        programs.push(start(praline, ['--nodes', '1', '--port', `${port + count}`, ...own, ...chain], { cwd: folder }));
      } else {
        programs.push(startGeth([`-port=${port + count}`, `-pruned=${target === 'pruned-geth'}`, '-blocks=140']));
      }
      await programs[0].until(target === 'fork' ? listening : /http:/g);
      const network = `http://127.0.0.1:${port + count}`;
      programs.push(start(praline, ['--nodes', `${count}`, '--port', `${port}`, '--fork-url', network, ...own, ...chain], { cwd: folder }));
      await programs[1].until(listening, count);
    } else if (/^(before|after|across)-amsterdam$/.test(target)) {
      count = 3;
      port = await freePorts(count + 1);
      // geth's own chain stays before this time until it is told to pass it.
      programs.push(startGeth([`-port=${port + count}`, `-amsterdam=${Math.ceil(Date.now() / 1000) + 20}`]));
      await programs[0].until(/http:/g);
      const network = `http://127.0.0.1:${port + count}`;
      const activate = () => rpc(network, 'dev_wait', [24]);
      if (target === 'after-amsterdam') await activate();
      programs.push(start(praline, ['--port', `${port}`, '--fork-url', network, ...patience], { cwd: folder }));
      await programs[1].until(listening, count);
      if (target === 'across-amsterdam') {
        await activate();
        execFileSync(praline, ['fork', 'refresh', '--url', `http://127.0.0.1:${port}`]);
      }
    } else if (target === 'one' || target === 'three-in-one') {
      count = target === 'one' ? 1 : 3;
      port = await freePorts(count);
      const args = ['--nodes', `${count}`, '--port', `${port}`, '--data-dir', join(folder, 'data'), ...chain, ...patience];
      programs.push(start(praline, args, { cwd: folder }));
      await programs[0].until(listening, count);
    } else if (target === 'three') {
      count = 3;
      port = await freePorts(2 * count);
      let config = readFileSync(join(root, 'chain-config/cluster.toml'), 'utf8');
      // Under Wine or qemu a node can stall for longer than the usual election timeout, so these times are tenfold.
      if (process.env.PRALINE_TEST_SYSTEM) config = config.replace(/^(heartbeat_interval|election_timeout_m..)_ms = \d+/gm, (line) => `${line}0`);
      if (chainId) config = config.replace(/^chain_id = .*$/m, `chain_id = ${chainId}`);
      if (blockTimeSeconds) {
        config = config.replace(/^automine = true/m, 'automine = false');
        config = config.replace(/^interval_ms = 0/m, `interval_ms = ${blockTimeSeconds * 1000}`);
      }
      for (let step = 0; step < count; step += 1) {
        config = config.replace(`127.0.0.1:${8545 + step}`, `127.0.0.1:${port + step}`);
        config = config.replace(`127.0.0.1:${30545 + step}`, `127.0.0.1:${port + count + step}`);
      }
      writeFileSync(join(folder, 'cluster.toml'), config);
      for (let index = 0; index < count; index += 1) restart(index);
      await Promise.all(programs.map((program) => program.until(listening)));
    } else {
      throw new Error(`unknown target ${target}: anvil, one, three, three-in-one, gateway, fork, archive-geth, pruned-geth, {before,after,across}-amsterdam or branch`);
    }
    const addresses = Array.from({ length: count }, (_, step) => `http://127.0.0.1:${port + step}`);
    return { urls: addresses, programs, folder, stop, restart };
  } catch (error) {
    await stop();
    throw error;
  }
}
