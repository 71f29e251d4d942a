// Apps that increment one Counter and listen to its events, each with an unchanged library.
// An app has `sent()`, the number of its sends so far, `heard()`, `finish()` and `close()`.
// One whose sends are all refused also has `isRefused`.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Wallet } from 'ethers';
import { createWalletClient, publicActions } from 'viem';
import { foundry as chain } from 'viem/chains';
import { Web3 } from 'web3';
import { Counter } from '../lib/contracts.mjs';
import { accounts, rpc } from '../lib/nodes.mjs';
import { foundry, root, start } from '../lib/serve.mjs';
import { REVERTS, until } from './cluster.mjs';

const { abi } = Counter;
const INCREMENT = '0xd09de08a';

function looping(send, heard, close = () => {}) {
  let sent = 0;
  let isFinished = false;
  let failure;
  const loop = async () => {
    for (; !isFinished; await sleep(100)) sent += await send();
  };
  const running = loop().catch((error) => (failure = error));
  const finish = () => ((isFinished = true), running);
  return {
    sent: () => (assert.ifError(failure), sent),
    heard: heard && (() => heard),
    finish,
    close: () => (finish(), close()),
  };
}

export const viemApp =
  (transport) =>
  async ({ address, sender }) => {
    const client = createWalletClient({
      chain,
      transport,
      account: sender.address,
      pollingInterval: 100,
    }).extend(publicActions);
    const heard = [];
    const onLogs = (logs) => heard.push(...logs.map(({ args }) => Number(args.value)));
    const unwatch = client.watchContractEvent({ address, abi, onLogs });
    const send = () =>
      client.writeContract({ address, abi, functionName: 'increment' }).then(() => 1);
    return looping(send, heard, async () => {
      unwatch();
      await client.getChainId();
      (await client.transport.getRpcClient?.())?.close();
    });
  };

/** Works with ethers 5 and 6. */
export const ethersApp =
  ({ Contract }, provider) =>
  async ({ address, sender }) => {
    const contract = new Contract(address, abi, await provider.getSigner(sender.address));
    const heard = [];
    await contract.on('Changed', (_, value) => heard.push(Number(value)));
    const send = () => contract.increment().then(() => 1);
    return looping(send, heard, async () => {
      await contract.removeAllListeners();
      await provider.send('eth_chainId', []);
      // ethers 6 rejects the requests that it has still queued.
      await sleep(500);
      await provider.destroy?.();
    });
  };

export const web3App =
  (url) =>
  async ({ address, sender }) => {
    const web3 = new Web3(url);
    const contract = new web3.eth.Contract(abi, address);
    const heard = [];
    contract.events
      .Changed()
      .on('data', ({ returnValues }) => heard.push(Number(returnValues.value)));
    const send = () =>
      contract.methods
        .increment()
        .send({ from: sender.address })
        .then(() => 1);
    return looping(send, heard, () => web3.provider.disconnect());
  };

/** Sends to contracts that revert, and then removes their code, so that a late copy would pass. */
export const refusedApp =
  (transport) =>
  async ({ sender }) => {
    const client = createWalletClient({ chain, transport });
    const call = (method, ...params) => client.request({ method, params });
    const refuse = async () => {
      const to = `0x${randomBytes(20).toString('hex')}`;
      await call('anvil_setCode', to, REVERTS);
      // Most of the time is spent in these sends, so that a fault is likely to meet one.
      const sends = Array.from({ length: 4 }, async (_, index) => {
        await sleep(25 * index);
        await assert.rejects(call('eth_sendTransaction', { from: sender.address, to }), /reverted/);
      });
      await Promise.all(sends);
      await call('anvil_setCode', to, '0x');
      return sends.length;
    };
    const close = async () => (await client.transport.getRpcClient?.())?.close();
    return { ...looping(refuse, undefined, close), isRefused: true };
  };

export const forgeApp =
  (url, folder) =>
  async ({ address, sender }) => {
    writeFileSync(
      join(folder, 'foundry.toml'),
      `[profile.default]\nsolc = '${root}tests/projects/foundry/solc'\noffline = true`,
    );
    writeFileSync(
      join(folder, 'Send.s.sol'),
      `interface Calls { function startBroadcast() external; function increment() external; }
    contract Send { function run(Calls counter) external {
      Calls(address(uint160(uint256(keccak256("hevm cheat code"))))).startBroadcast();
      for (uint i; i < 3; i++) counter.increment();
    } }`,
    );
    const args = `script Send.s.sol:Send --sig run(address) ${address} --broadcast --no-storage-caching --rpc-url ${url} --private-key ${sender.privateKey}`;
    return looping(() =>
      promisify(execFile)(foundry('forge'), args.split(' '), { cwd: folder }).then(() => 3),
    );
  };

async function programApp(command, args) {
  const program = start(command, args, { stdio: 'pipe' });
  await program.until(/^listening/gm);
  return {
    sent() {
      assert.equal(program.child.exitCode, null, program.output.slice(-3000));
      return program.output.match(/^sent/gm)?.length ?? 0;
    },
    heard: () => (program.output.match(/(?<=^heard )\d+(?=\n)/gm) ?? []).map(Number),
    finish: () => (program.child.stdin.end(), program.until(/^finished/gm)),
    close: () => program.stop(),
  };
}

export const pythonApp =
  (source) =>
  ({ address, sender }) =>
    programApp(process.env.PRALINE_PYTHON, [
      '-u',
      join(import.meta.dirname, 'app.py'),
      source,
      sender.address,
      address,
    ]);

export const goApp =
  (url) =>
  ({ address, sender }) =>
    programApp(process.env.PRALINE_GO_APP, [url, sender.privateKey, address]);

/**
 * Runs apps while `faults` runs, and compares their sends and events with the chain's. `faults`
 * gets a function that waits until each app has made progress.
 */
export async function survive(t, cluster, makers, faults) {
  const { url } = cluster;
  const from = accounts[0].address;
  const deployment = { from, data: Counter.bytecode + '1'.padStart(64, '0') };
  const { contractAddress: address } = await rpc(url, 'eth_sendTransactionSync', [deployment]);
  const count = async () => Number(await rpc(url, 'eth_getStorageAt', [address, '0x0']));

  const apps = [];
  const untilAll = (condition) =>
    Promise.all(
      apps.map((app) =>
        until(
          () => condition(app),
          () => `${app.name}: ${condition}\n${cluster.gateway.output}`,
        ),
      ),
    );
  try {
    for (const [name, make] of Object.entries(makers)) {
      const sender = Wallet.createRandom();
      await rpc(url, 'anvil_setBalance', [sender.address, `0x${'f'.repeat(20)}`]);
      await rpc(url, 'personal_importRawKey', [sender.privateKey, '']);
      await rpc(url, 'personal_unlockAccount', [sender.address, '', 0]);
      apps.push({ name, sender, ...(await make({ address, sender })) });
    }
    await untilAll((app) => app.sent() > 0 && app.heard?.().length !== 0);
    const first = (await count()) + 1;

    await faults(() => {
      const before = new Map(apps.map((app) => [app, app.sent()]));
      return untilAll((app) => app.sent() > before.get(app) + 1);
    });

    await Promise.all(apps.map((app) => app.finish()));
    await rpc(url, 'eth_sendTransaction', [{ from, to: address, data: INCREMENT }]);
    const last = await count();
    await untilAll((app) => app.heard?.().includes(last) ?? true);
    const events = Array.from({ length: last - first + 1 }, (_, index) => first + index);
    for (const { name, sender, sent, heard, isRefused } of apps) {
      assert.equal(
        Number(await rpc(url, 'eth_getTransactionCount', [sender.address])),
        isRefused ? 0 : sent(),
        name,
      );
      if (heard)
        assert.deepEqual(
          heard().filter((value) => value >= first),
          events,
          name,
        );
    }
    t.diagnostic(
      `${events.length} events; sends: ${apps.map((app) => `${app.name} ${app.sent()}`).join(', ')}`,
    );
  } finally {
    await Promise.allSettled(apps.map((app) => app.close()));
  }
}
