// Installs the packages in PRALINE_PACKAGES outside the checkout, and follows README with each.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { foundry, freePorts, root, skipped, start } from '../clients/lib/serve.mjs';
import { launch, leaderOf, rpc } from '../clients/tab/cluster.mjs';

const packages = resolve(root, process.env.PRALINE_PACKAGES);
const system = `${process.platform}-${process.arch}`;
const filesIn = (folder) =>
  readdirSync(folder, { recursive: true }).map((name) => join(folder, name));

// Our variables could lead an installed program back to the files of the checkout.
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(PRALINE|CARGO)/.test(name)),
);
const hasNamespaces = spawnSync('unshare', ['-rn', 'ip', 'link', 'set', 'lo', 'up']).status === 0;

/** Each function installs a package in the working directory, and returns its command's path. */
const INSTALLERS = {
  archive(run) {
    run('tar', '-xzf', join(packages, `praline-${system}.tar.gz`));
    return 'praline';
  },
  npm(run) {
    const tarballs = filesIn(join(packages, 'npm')).filter((file) =>
      /^praline-node.*tgz$/.test(basename(file)),
    );
    run('npm', 'install', '--prefix', '.', '--no-audit', '--ignore-scripts', ...tarballs);
    return 'node_modules/.bin/praline';
  },
  wheel(run) {
    run('python3', '-m', 'venv', 'venv');
    run('venv/bin/pip', 'install', '--quiet', '--no-compile', ...filesIn(join(packages, 'python')));
    return 'venv/bin/praline';
  },
};

for (const [kind, install] of Object.entries(INSTALLERS)) {
  describe(kind, () => {
    const cwd = mkdtempSync(join(tmpdir(), 'praline-installed-'));
    const run = (command, ...args) =>
      execFileSync(command, args, { cwd, env, encoding: 'utf8', timeout: 120_000 });
    let praline;
    before(() => (praline = join(cwd, install(run))));
    after(() => rmSync(cwd, { recursive: true }));

    test('it has our licences and the notices of the libraries', () => {
      const notices = filesIn(cwd).find((file) => basename(file) === 'LICENSE-THIRD-PARTY');
      const text = readFileSync(notices, 'utf8');
      assert.equal(text, readFileSync(join(packages, 'LICENSE-THIRD-PARTY'), 'utf8'));
      assert.match(text, /^revm /m);

      for (const name of ['LICENSE-MIT', 'LICENSE-APACHE']) {
        assert.deepEqual(
          readFileSync(join(dirname(notices), name)),
          readFileSync(join(root, name)),
        );
      }
    });

    const skip = !hasNamespaces && skipped(`${kind}: README`, 'needs network namespaces');
    test("README's walk-through survives a kill behind the gateway", { skip }, () => {
      const script = `set -e
        ip link set lo up
        PATH=$0:$1:$PATH
        bash "$2/tests/cluster/manual/readme.sh" "$2/README.md"`;

      const printed = run(
        'unshare',
        '-rn',
        'bash',
        '-c',
        script,
        dirname(praline),
        dirname(foundry('cast')),
        root,
      );
      assert.match(printed, /has survived/);
    });

    test('`praline browser` runs a cluster in three tabs', async (t) => {
      const port = await freePorts(2);
      const server = start(
        praline,
        ['browser', '--port', `${port}`, '--relay-port', `${port + 1}`],
        { cwd, env },
      );
      t.after(() => server.stop());
      await server.until(/#2/g);
      const browser = await launch();
      t.after(() => browser.close());

      const tabs = [];
      for (const url of server.output.match(/http:\S+#\d/g)) tabs.push(await browser.open(url));
      for (const tab of tabs) await tab.until(() => Boolean(window.ethereum));
      await leaderOf(tabs[0]);

      const [from, to] = await rpc(tabs[0], 'eth_accounts');
      const hash = await rpc(tabs[0], 'eth_sendTransaction', { from, to });
      assert.equal((await rpc(tabs[2], 'eth_getTransactionReceipt', hash)).status, '0x1');
    });

    test('it keeps a chain, detaches and simulates', () => {
      assert.match(run(process.execPath, join(root, 'scripts/smoke.mjs'), praline), /works on/);
    });
  });
}
