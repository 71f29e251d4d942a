// Builds three machines and their proxy from the blocks of docs/operating.md.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, praline, root, start } from '../lib/serve.mjs';

export const NAMES = ['a', 'b', 'c'];
/** The time of a message between two members. */
const DELAY_MS = 40;

const manual = ['operating', 'failover'].map((page) => readFileSync(join(root, `docs/${page}.md`), 'utf8')).join('\n');
export const block = (language) => manual.match(new RegExp(`\`\`\`${language}\\n([^]*?)\`\`\``))[1];

const run = (command, args, options) => execFileSync(command, args, { encoding: 'utf8', stdio: 'pipe', ...options });
const ip = (line) => run('ip', line.split(' '));
const address = (name) => `10.0.0.${NAMES.indexOf(name) + 1}`;

export async function until(what, holds) {
  for (const end = Date.now() + 60_000; !(await holds().catch(() => false)); await sleep(50)) {
    if (Date.now() > end) throw new Error(`waited in vain until ${what}`);
  }
}

/** Gives each member a namespace with the manual's address. Returns whether the kernel delays their messages. */
function connect() {
  for (const line of ['link set lo up', 'link add lan type bridge', 'addr add 10.0.0.254/24 dev lan', 'link set lan up']) ip(line);
  for (const name of NAMES) {
    ip(`netns add ${name}`);
    ip(`link add to-${name} type veth peer name eth0 netns ${name}`);
    ip(`link set to-${name} master lan up`);
    for (const line of [`addr add ${address(name)}/24 dev eth0`, 'link set eth0 up', 'link set lo up']) ip(`-n ${name} ${line}`);
  }
  try {
    for (const name of NAMES) ip(`netns exec ${name} tc qdisc add dev eth0 root netem delay ${DELAY_MS}ms`);
    return true;
  } catch {
    return false;
  }
}

export class Machines {
  programs = {};

  constructor(folder, hasNamespaces) {
    Object.assign(this, { folder, hasNamespaces });
  }

  async start() {
    this.isDelayed = this.hasNamespaces && connect();
    const port = await freePorts(7);
    this.place = (text) => {
      if (this.hasNamespaces) return text;
      const local = (_, host, own) => `127.0.0.1:${port + Number(host) + (own === '8545' ? 0 : 3)}`;
      return text.replaceAll(/10\.0\.0\.(\d):(\d+)/g, local).replaceAll('0.0.0.0', '127.0.0.1').replace(':443', `127.0.0.1:${port}`);
    };
    this.origin = `https://127.0.0.1:${this.hasNamespaces ? 443 : port}`;
    let config = this.place(block('toml'));
    for (const name of NAMES) {
      mkdirSync(join(this.folder, name));
      const printed = run(praline, ['keys', '--out', join(this.folder, name, 'node.key')]);
      config = config.replace(`KEY_OF_${name.toUpperCase()}`, printed.match(/[\da-f]{64}/)[0]);
    }
    for (const name of NAMES) writeFileSync(join(this.folder, name, 'chain.toml'), config);
    writeFileSync(join(this.folder, 'haproxy.cfg'), this.place(block('haproxy')).replace('/etc/haproxy', this.folder));
    NAMES.forEach((name) => this.launch(name));
    await Promise.all(NAMES.map((name) => this.untilReady(name)));
    const [command, ...args] = this.on('a', [praline, 'token', 'create', 'ops', '--role', 'admin', '--url', this.place('http://10.0.0.1:8545').replace('10.0.0.1', '127.0.0.1')]);
    this.token = run(command, args).match(/praline_\w+/)[0];
    this.url = `${this.origin}/t/${this.token}`;
    this.proxy = start('haproxy', ['-db', '-f', join(this.folder, 'haproxy.cfg')]);
    await until(`the proxy responds\n${this.proxy.output}`, async () => (await fetch(`${this.origin}/readyz`)).ok);
    await this.delay();
    return this;
  }

  on(name, command) {
    return this.hasNamespaces ? ['ip', 'netns', 'exec', name, ...command] : command;
  }

  direct(name) {
    return this.place(`http://${address(name)}:8545`);
  }

  launch(name) {
    const [, ...flags] = block('ini').match(/^ExecStart=(.*)$/m)[1].replace('%i', name).split(' ');
    const [command, ...args] = this.on(name, [praline, ...flags, ...(this.isDelayed ? [] : ['--allow-faults'])]);
    this.programs[name] = start(command, args, { cwd: join(this.folder, name) });
  }

  async isReady(name) {
    return (await fetch(`${this.direct(name)}/readyz`)).ok;
  }

  untilReady(name) {
    return until(`${name} is ready`, () => this.isReady(name));
  }

  async call(method, params = [], url = this.url) {
    const response = await fetch(url, { method: 'POST', body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }) });
    const text = await response.text();
    if (!response.ok || JSON.parse(text).error) throw new Error(`${method}: ${text}`);
    return JSON.parse(text).result;
  }

  async delay() {
    if (!this.isDelayed) await this.call('cluster_delay', [DELAY_MS]);
  }

  async kill(name, signal) {
    this.programs[name].child.kill(signal);
    await this.programs[name].ended;
  }

  async restart(name) {
    this.launch(name);
    await this.untilReady(name);
    await this.delay();
  }

  /** Cuts a member off from the others, or ends that. The proxy still reaches it. */
  async cut(name, isCut) {
    if (!this.hasNamespaces) {
      await (isCut ? this.call('cluster_partition', [[[name]]]) : this.call('cluster_heal').then(() => this.delay()));
      return;
    }
    for (const other of NAMES.filter((one) => one !== name)) {
      for (const [from, to] of [[name, other], [other, name]]) ip(`-n ${from} route ${isCut ? 'add' : 'del'} blackhole ${address(to)}/32`);
    }
  }

  status() {
    return JSON.parse(run(praline, ['status', '--json', '--url', this.url]));
  }

  async stop() {
    await Promise.all([this.proxy, ...Object.values(this.programs)].map((program) => program?.stop()));
  }
}
