// Uses each action with a double click. It must happen once, and another node must then see what it
// sees after the action's copied command, from the same start.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { freePorts, praline, start } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';
import {
  ALICE,
  BOB,
  DESK,
  dataOf,
  deployDesk,
  eventually,
  runCommand,
  send,
  serveDesk,
} from './desk.mjs';

const STRANGER = `0x${'12'.repeat(20)}`;
const ETHER = 10n ** 18n;

let browser;
let page;
let problems;
let cluster;
let learner;
const usedVerbs = new Set();

before(async () => {
  cluster = await serveDesk(3, '--ephemeral', '--allow-faults');
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

after(() => Promise.all([browser?.close(), cluster?.stop(), learner?.stop()]));

/** Clicks twice at once, and a third time as the late half of a slow double click. */
async function doubleClick(button, hasEnded) {
  await button.scrollIntoViewIfNeeded();
  const { x, y, width, height } = await button.boundingBox();
  await button.dblclick();
  await hasEnded();
  await page.mouse.move(x + width / 2, y + height / 2);
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
}

async function useForm({ form: hasText, fields = {}, verb, says, result }) {
  const form = page.locator('form.action', { hasText }).first();
  for (const [name, value] of Object.entries(fields)) {
    const field = form.locator(`[name=${name}]`);
    await (['mode', 'unit'].includes(name) ? field.selectOption(value) : field.fill(value));
  }
  // The command comes first, because the form of the mocks ends with them.
  await form.getByRole('button', { name: 'cast' }).click();
  const command = await form.locator('.snippet code').textContent();
  const hasEnded = () =>
    says || result
      ? (result ?? form.locator('output', { hasText: says })).waitFor()
      : form.waitFor({ state: 'detached' });
  await doubleClick(form.getByRole('button', { name: verb, exact: true }), hasEnded);
  return command;
}

async function useButton({ row, verb, name = verb, question, says }) {
  const within = row
    ? page.locator('tr', { has: page.getByRole('rowheader', { name: row }) })
    : page;
  let button = within.getByRole('button', { name, exact: true }).last();
  const result = page.locator('.pressed');
  if (question) {
    const answer = within.getByRole('button', { name: question });
    await doubleClick(button, () => answer.waitFor());
    assert.equal(await result.count(), 0);
    button = answer;
  }
  await doubleClick(button, () => result.waitFor());
  assert.match(await result.innerText(), new RegExp(says));
  return result.locator('code').textContent();
}

/**
 * `prepare` makes the start and returns the route, and `observe` reads the state at another node.
 */
async function compare(description, url, prepare, observe) {
  usedVerbs.add(description.verb);
  const route = await prepare();
  const atStart = await observe();
  const sent = [];
  // Actions travel alone, and what a page loads travels in batches.
  const note = (request) => sent.push(request.method() === 'POST' && request.postDataJSON().method);
  await page.goto(`${url}#/${route}`);
  page.on('request', note);
  const command = await (description.form ? useForm : useButton)(description);
  const byButton = await eventually(async () => {
    const state = await observe();
    assert.notDeepEqual(state, atStart);
    description.check(state);
    return state;
  });
  page.off('request', note);
  await page.goto('about:blank');
  const writes = sent.filter((method) => method && !method.startsWith('ots_'));
  assert.equal(writes.length, command.split('&&\n').length, `${writes} for ${command}`);

  await prepare();
  // Snapshots and transactions get the same ids on a new chain.
  await runCommand(command);
  await eventually(async () => assert.deepEqual(await observe(), byButton, command));
}

// The chain

const chainAt = (node) => `${cluster.urls[node]}/chain/desk`;

async function newChain() {
  await rpc(cluster.urls[0], 'chain_delete', 'desk').catch(() => {});
  await rpc(cluster.urls[0], 'chain_create', { name: 'desk' });
  return deployDesk(chainAt(0));
}

/** Leaves out the time of day and the fees, which cast chooses by itself. */
async function chainState() {
  const ask = (method, ...params) => rpc(chainAt(1), method, ...params);
  const { automine, intervalMiningMs, impersonated, timeOffsetSeconds } =
    await ask('cluster_settings');
  const head = await ask('eth_getBlockByNumber', 'latest', true);
  const transactions = await Promise.all(
    head.transactions.map(async ({ hash, from, to, input, value }) => {
      const { status } = await ask('eth_getTransactionReceipt', hash);
      return { from, to, input, value: BigInt(value), status };
    }),
  );
  return {
    mining: { automine, intervalMiningMs },
    impersonated,
    hoursAhead: Math.round(timeOffsetSeconds / 3600) + 0,
    height: Number(head.number),
    transactions,
    balance: BigInt(await ask('eth_getBalance', STRANGER, 'latest')),
    snapshots: Object.keys((await ask('anvil_metadata')).snapshots).length,
    mocks: (await ask('anvil_mockedCalls', DESK)).length,
    // Only its own node knows a branch.
    branches: (await rpc(chainAt(0), 'branch_list')).map(({ name }) => name),
  };
}

const has = (expected) => (state) => assert.partialDeepStrictEqual(state, expected);
const mined = (tx) => has({ height: 2, transactions: [{ status: '0x1', ...tx }] });
const write = `address/${DESK}/write`;
const order = { to: BOB, amount: 1_500_000n, side: 1, note: "it's $(a), b" };

const CHAIN_ACTIONS = {
  'sending ether': {
    route: 'accounts',
    form: 'ETH from',
    fields: { amount: '0x10', from: 'Account 1', to: STRANGER },
    verb: 'Send',
    says: 'succeeded',
    check: has({ height: 2, balance: 16n * ETHER, transactions: [{ from: BOB }] }),
  },
  'adding ether': {
    route: 'accounts',
    form: 'to the balance',
    fields: { amount: '.5', to: STRANGER },
    verb: 'Add',
    says: 'Added 0.5 ETH',
    check: has({ balance: ETHER / 2n }),
  },
  impersonating: {
    route: 'accounts',
    form: 'without its key',
    fields: { address: STRANGER },
    verb: 'Impersonate',
    says: 'accepts',
    check: has({ impersonated: [STRANGER] }),
  },
  mining: {
    route: 'time',
    form: 's apart',
    fields: { count: '1,000', step: '0' },
    verb: 'Mine',
    says: 'Mined 1,000 blocks',
    check: has({ height: 1001 }),
  },
  'advancing the clock': {
    route: 'time',
    form: 'Advance the',
    fields: { count: '2', unit: 'day' },
    verb: 'Advance',
    says: 'by 2 d',
    check: has({ height: 2, hoursAhead: 48 }),
  },
  'mining by the clock': {
    route: 'time',
    form: 'on request only',
    fields: { mode: '12' },
    verb: 'Set',
    says: 'Done',
    ignores: ['height', 'transactions'],
    check: has({ mining: { automine: false, intervalMiningMs: 12_000 } }),
  },
  'mining on request': {
    route: 'time',
    first: (url) => rpc(url, 'anvil_setIntervalMining', 3600),
    form: 'on request only',
    fields: { mode: 'off' },
    verb: 'Set',
    says: 'Done',
    check: has({ mining: { automine: false, intervalMiningMs: 0 } }),
  },
  'taking a snapshot': {
    route: 'time',
    form: 'Save the',
    verb: 'Take snapshot',
    says: 'Took',
    check: has({ snapshots: 1 }),
  },
  reverting: {
    route: 'time',
    async first(url) {
      for (const method of ['evm_snapshot', 'evm_mine', 'evm_snapshot', 'evm_mine'])
        await rpc(url, method);
    },
    verb: 'Revert',
    says: 'Reverted',
    check: has({ height: 2, snapshots: 1 }),
  },
  'restoring the baseline': {
    route: 'time',
    async first(url) {
      for (const method of ['evm_mine', 'baseline_save', 'evm_mine']) await rpc(url, method);
    },
    verb: 'Restore',
    says: 'Restored',
    check: has({ height: 2, snapshots: 0 }),
  },
  'mining the pool': {
    route: '',
    async first(url) {
      await rpc(url, 'evm_setAutomine', false);
      await send(url, { to: BOB });
    },
    verb: 'Mine now',
    says: 'Mined',
    check: mined({ to: BOB }),
  },
  'deploying with ether': {
    route: 'contracts',
    form: 'Desk(',
    fields: { arg0: '-3', value: '2 gwei' },
    verb: 'Deploy',
    says: 'Deployed at',
    check: mined({ to: null, value: 2_000_000_000n }),
  },
  'writing a struct': {
    route: write,
    form: 'place(',
    fields: { arg0: `(Account 1, 1.5 DESK, Sell, "${order.note}")`, value: '1e3' },
    verb: 'Write',
    says: 'succeeded',
    check: mined({ input: dataOf('place', order), value: 1000n * ETHER }),
  },
  'writing a negative number': {
    route: write,
    form: 'setLevel(',
    fields: { arg0: '-5' },
    verb: 'Write',
    says: 'succeeded',
    check: mined({ input: dataOf('setLevel', -5n) }),
  },
  'writing an empty string': {
    route: write,
    form: 'setUri(',
    verb: 'Write',
    says: 'succeeded',
    check: mined({ input: dataOf('setUri', '') }),
  },
  'writing a string with escapes': {
    route: write,
    form: 'setUri(',
    fields: { arg0: '"a\\n\\"b"' },
    verb: 'Write',
    says: 'succeeded',
    check: mined({ input: dataOf('setUri', 'a\n"b') }),
  },
  'sending again, with more gas than the original': {
    first: async (url) => `again/${await send(url, { to: DESK, data: dataOf('fill', 1n) })}`,
    form: 'Gas limit',
    fields: { arg0: '9' },
    verb: 'Send',
    says: 'succeeded',
    check: has({ height: 3, transactions: [{ input: dataOf('fill', 9n), status: '0x1' }] }),
  },
  'clearing mocks': {
    route: `address/${DESK}`,
    first: (url) => rpc(url, 'anvil_mockCall', DESK, dataOf('level'), `0x${'00'.repeat(32)}`),
    form: 'reach the contract',
    verb: 'Clear',
    check: has({ mocks: 0 }),
  },
  'creating a branch': {
    route: 'branches',
    form: 'Copy this',
    fields: { name: 'mine' },
    verb: 'Create',
    says: 'Open mine',
    check: has({ branches: ['mine'] }),
  },
  'deleting a branch': {
    route: 'branches',
    first: (url) => rpc(url, 'branch_create', { name: 'true' }),
    verb: 'Delete',
    name: 'Delete true',
    says: 'Deleted',
    check: ({ branches }) => assert.deepEqual(branches, []),
  },
};

for (const [title, description] of Object.entries(CHAIN_ACTIONS)) {
  const { route, first, ignores = [] } = description;
  const prepare = async () => {
    await newChain();
    const made = await first?.(chainAt(0));
    return route ?? made;
  };
  const observe = async () =>
    Object.fromEntries(
      Object.entries(await chainState()).filter(([name]) => !ignores.includes(name)),
    );
  test(title, () => compare(description, chainAt(0), prepare, observe));
}

test('reads show what their commands print, and change nothing', async () => {
  await newChain();
  const hash = await send(chainAt(0), { to: DESK, data: dataOf('place', order) });
  const atStart = await chainState();
  const read = `address/${DESK}/read`;
  for (const [route, description, printed] of [
    [
      read,
      { form: 'lastOrder(', says: /to Account 1, amount 1_500_000, side Side\.Sell/ },
      new RegExp(`^\\(${BOB}, 1500000 .*, 1, "it`, 'i'),
    ],
    [
      read,
      { form: 'whoAsks(', fields: { arg0: '1', from: 'Account 1' }, says: 'Account 1' },
      new RegExp(`^${BOB}$`, 'i'),
    ],
  ]) {
    await page.goto(`${chainAt(0)}#/${route}`);
    assert.match(await runCommand(await useForm({ ...description, verb: 'Read' })), printed);
  }
  await page.goto(`${chainAt(0)}#/address/${DESK}/storage`);
  const command = await useForm({
    form: 'at block',
    fields: { place: 'last.amount', block: '2' },
    verb: 'Read',
    result: page.getByLabel('Result'),
  });
  await page.locator('[aria-label=Result]', { hasText: '1_500_000' }).waitFor();
  assert.equal(BigInt(await runCommand(command)), order.amount);
  for (const [route, hasText, verb] of [
    [write, 'setUri(', 'Trace'],
    [`again/${hash}`, 'Gas limit', 'Run'],
  ]) {
    await page.goto(`${chainAt(0)}#/${route}`);
    const form = page.locator('form', { hasText });
    await doubleClick(form.getByRole('button', { name: verb, exact: true }), () =>
      form.locator('.trace').waitFor(),
    );
    usedVerbs.add(verb);
  }
  usedVerbs.add('Read');
  assert.deepEqual(await chainState(), atStart);
  assert.equal(atStart.transactions[0].from, ALICE);
  await page.goto('about:blank');
});

// The members. The page is served by node1, the target is node3, and node2 observes.

async function memberState() {
  const { leader, members } = await rpc(cluster.urls[1], 'cluster_status');
  const target = await rpc(cluster.urls[2], 'cluster_faults').catch(() => undefined);
  const isMember = members.some(({ name }) => name === 'node3');
  return {
    leads: leader === 'node3',
    voters: members.filter(({ role }) => role !== 'learner').map(({ name }) => name),
    isUp: isMember && Boolean(target),
    faults: isMember ? (target?.map(({ fault }) => fault) ?? []) : [],
  };
}

async function mend() {
  const admin = (method, ...params) => rpc(cluster.urls[0], method, ...params);
  if (!(await memberState()).isUp) await admin('cluster_restart', 'node3');
  await admin('cluster_heal');
  // A member that has restarted without its data cannot lead at once.
  await eventually(async () => assert.ok(await rpc(cluster.urls[2], 'cluster_votes')));
  await eventually(() => admin('cluster_transferLeader', 'node1'));
  await eventually(async () => has({ leads: false, isUp: true })(await memberState()));
}

async function addLearner() {
  await learner?.stop();
  await cluster.restart();
  const port = await freePorts(2);
  const cwd = cluster.folder;
  for (const file of ['node4.key', 'node4.toml', 'fourth'])
    rmSync(join(cwd, file), { recursive: true, force: true });
  const run = (line) => execFileSync(praline, line.split(' '), { cwd, stdio: 'pipe' });
  run('keys --out node4.key');
  run(
    `member add --name node4 --peer 127.0.0.1:${port} --rpc 127.0.0.1:${port + 1} --key-file node4.key --out node4.toml --url ${cluster.urls[0]}`,
  );
  learner = start(
    praline,
    ['node', '--config', 'node4.toml', '--node', 'node4', '--data-dir', 'fourth'],
    { cwd },
  );
  await learner.until(/Listening on /g);
}

async function killTarget() {
  await rpc(cluster.urls[0], 'cluster_kill', 'node3');
  await eventually(async () => has({ isUp: false })(await memberState()));
}

const voters =
  (...names) =>
  (state) =>
    assert.deepEqual(state.voters, names);

const MEMBER_ACTIONS = {
  Isolate: { check: has({ faults: ['partition'] }) },
  Pause: { check: has({ faults: ['pause'] }) },
  Delay: { check: has({ faults: ['delay'] }) },
  Heal: {
    row: undefined,
    verb: 'Heal all',
    name: 'Heal all',
    first: () => rpc(cluster.urls[0], 'cluster_delay', 5, { from: ['node3'] }),
    check: ({ faults }) => assert.deepEqual(faults, []),
  },
  Kill: { question: 'Kill node3?', check: has({ isUp: false }) },
  Restart: { row: 'Kill', name: 'Restart node3', first: killTarget, check: has({ isUp: true }) },
  Lead: { check: has({ leads: true }) },
  Vote: { name: 'node4', reset: addLearner, check: voters('node1', 'node2', 'node3', 'node4') },
  Remove: {
    question: 'Remove node3?',
    reset: () => Promise.all([learner?.stop(), cluster.restart()]),
    check: voters('node1', 'node2'),
  },
};

for (const [title, { first, reset = mend, ...own }] of Object.entries(MEMBER_ACTIONS)) {
  const description = { row: title, verb: title, name: 'node3', says: 'done', ...own };
  const prepare = async () => {
    await reset();
    await first?.();
    return 'faults';
  };
  test(`the members: ${title}`, () =>
    compare(description, `${cluster.urls[0]}/`, prepare, memberState));
}

test('no action of the page is missing here', () => {
  const folder = new URL('../../../src/page/', import.meta.url);
  const files = readdirSync(folder, { recursive: true }).filter((name) => name.endsWith('.js'));
  const sources = files.map((name) => readFileSync(new URL(name, folder), 'utf8')).join('');
  const verbs = Array.from(sources.matchAll(/(?:verb:|^ {4}name:) '(.+?)'/gm), ([, verb]) => verb);
  assert.ok(verbs.length > 20);
  assert.deepEqual(
    verbs.filter((verb) => !usedVerbs.has(verb)),
    [],
  );
});

test('nothing went wrong on the way', () => assert.deepEqual(problems, []));
