// The steps of which sequences are drawn. A step is the text of a call; a word in capitals stands for a value.

export const ALICE = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const BOB = '0x70997970c51812dc3a010c7d01b50e0d17dc79c8';
/** An address without a key. */
export const OTHER = `0x${'12'.repeat(20)}`;
export const WORD = `0x${'ab'.repeat(32)}`;
const SLOT = `0x${'00'.repeat(32)}`;
/** An address without a key or a balance. */
const NEWCOMER = `0x${'34'.repeat(20)}`;

/** A fixed price keeps the sender's balance apart from the base fee. */
const TRANSFER = { from: ALICE, to: OTHER, value: '0xde0b6b3a7640000', gas: '0x15f90', gasPrice: '0x2540be400' };

const UNPRICED = { ...TRANSFER, gasPrice: undefined };
/** @type {(feeCap: number, tip: number) => object} a first transaction with these fees in gwei */
const bid = (feeCap, tip) => ({ ...UNPRICED, nonce: '0x0', maxFeePerGas: `0x${(feeCap * 1e9).toString(16)}`, maxPriorityFeePerGas: `0x${(tip * 1e9).toString(16)}` });

/**
 * Returns the values of the words.
 * @param {{index: number, snapshots: unknown[], used?: string, hash?: string, dump?: string, filters: string[], subscriptions: string[], headTime: number}} memory of one node
 */
const values = ({ index, snapshots, used = '0xff', hash = WORD, dump = '0x00', filters, subscriptions, headTime }) => ({
  ALICE,
  OTHER,
  NEWCOMER,
  WORD,
  SLOT,
  // Adds one to slot 0.
  CODE: '0x600054600101600055',
  TRANSFER,
  FROM_OTHER: { ...TRANSFER, from: OTHER, to: ALICE, value: '0x1' },
  REVERTING: { ...TRANSFER, to: undefined, data: '0x60006000fd' },
  LATER: laterTime(index),
  LATER_MS: (laterTime(index) + 500_000) * 1000,
  HEAD_TIME: headTime,
  NEWEST: snapshots.at(-1) ?? '0xff',
  OLDEST: snapshots[0] ?? '0xff',
  // The id of the last revert, which Brownie uses again.
  USED: used,
  HASH: hash,
  DUMP: dump,
  FILTER: filters.at(-1) ?? '0xfff',
  FIRST_FILTER: filters[0] ?? '0xfff',
  SUBSCRIPTION: subscriptions.at(-1) ?? '0xfff',
  TOPIC: `0x${'2'.padStart(64, '0')}`,
  // Logs the topics 1 and 2. Its higher price decides its place in a block.
  TWO_LOGS: { from: BOB, gas: TRANSFER.gas, gasPrice: '0x4a817c800', data: '0x600160006000a1600260006000a1' },
  LOG_AND_FAIL: { ...TRANSFER, to: undefined, data: '0x60006000a0fe' },
  TOO_MUCH_GAS: { ...TRANSFER, gas: '0xffffffff' },
  TOO_MUCH_VALUE: { ...TRANSFER, value: '0xffffffffffffffffffffffff' },
  LOGGING: { ...TRANSFER, to: undefined, data: '0x60006000a0' },
  UNPRICED,
  BID: bid(10, 2),
  HIGHER_CAP: bid(10.5, 1),
  HIGHER_TIP: bid(10, 3),
  HIGHER_BOTH: bid(20, 4),
  NO_SENDER: { to: OTHER, value: '0x1' },
  UNFUNDED: { from: NEWCOMER, to: OTHER, value: '0x1' },
  // These return the caller, and the gas that is left.
  CALLER: { data: '0x3360005260206000f3' },
  GAS_LEFT: { data: '0x5a60005260206000f3' },
});

/** A round time some months ahead. ganache 6 crashes on times after January 2038. */
const SOON = (Math.ceil(Date.now() / 1e9) + 10) * 1_000_000;
/** A time beyond all that earlier steps can reach. */
const laterTime = (/** @type {number} */ index) => SOON + 1_000_000 * index;
export const isLaterTime = (/** @type {number} */ time) => time >= laterTime(0) && time % 1_000_000 === 0;

export const TRANSACTIONS = ['TRANSFER', 'FROM_OTHER', 'REVERTING'].map((name) => `eth_sendTransaction(${name})`);

/** A node gets those whose method it has. `miner_` is ganache's switch of automine. */
export const CHEATS = `
  evm_addAccount(OTHER,"")
  evm_increaseTime(1000) evm_increaseTime("0x1000") evm_increaseTime(0)
  evm_lockUnknownAccount(OTHER) evm_unlockUnknownAccount(OTHER)
  evm_mine() evm_mine(LATER) evm_mine(HEAD_TIME) evm_mine(5) evm_mine({"blocks":3}) evm_mine({"timestamp":LATER})
  evm_mine_detailed()
  evm_removeAccount(OTHER,"")
  evm_revert(NEWEST) evm_revert(OLDEST)
  evm_setAccountBalance(OTHER,"0xffffffffffffffff")
  evm_setAccountCode(OTHER,CODE)
  evm_setAccountNonce(ALICE,"0x20") evm_setAccountNonce(ALICE,"0x0")
  evm_setAccountStorageAt(OTHER,SLOT,WORD)
  evm_setAutomine(false) evm_setAutomine(true)
  evm_setBlockGasLimit("0x1000000") evm_setBlockGasLimit("0x20000")
  evm_setIntervalMining(600000) evm_setIntervalMining(0) evm_setIntervalMining([600000,700000])
  evm_setNextBlockTimestamp(LATER) evm_setNextBlockTimestamp(HEAD_TIME) evm_setNextBlockTimestamp(5)
  evm_setTime(LATER_MS)
  evm_snapshot()
  hardhat_addBalance(OTHER,"0x10")
  hardhat_autoImpersonateAccount(true) hardhat_autoImpersonateAccount(false)
  hardhat_dealERC20(ALICE,NEWCOMER,"0x1")
  hardhat_dropAllTransactions()
  hardhat_dropTransaction(HASH)
  hardhat_dumpState()
  hardhat_getAutomine()
  hardhat_impersonateAccount(OTHER)
  hardhat_loadState(DUMP)
  hardhat_metadata()
  hardhat_mine() hardhat_mine("0x4","0x3e8") hardhat_mine("0x0") hardhat_mine("0x2","0x0") hardhat_mine("0x120")
  hardhat_reset()
  hardhat_setBalance(OTHER,"0xffffffffffffffff") hardhat_setBalance(ALICE,"0x0")
  hardhat_setCode(OTHER,CODE) hardhat_setCode(OTHER,"0x")
  hardhat_setCoinbase(NEWCOMER)
  hardhat_setLoggingEnabled(false)
  hardhat_setMinGasPrice("0x1")
  hardhat_setNextBlockBaseFeePerGas("0x100000") hardhat_setNextBlockBaseFeePerGas("0x0") hardhat_setNextBlockBaseFeePerGas("0xffffffffff")
  hardhat_setNonce(ALICE,"0x20") hardhat_setNonce(ALICE,"0x0")
  hardhat_setPrevRandao(WORD)
  hardhat_setStorageAt(OTHER,"0x0",WORD) hardhat_setStorageAt(OTHER,"0x0","0x01")
  hardhat_stopImpersonatingAccount(OTHER)
  miner_start() miner_stop()
`
  .trim()
  .split(/\s+/);

const POLL = 'eth_getFilterChanges(FILTER)';
const LOG = 'eth_sendTransaction(LOGGING)';
const RANGES = ['{}', '{"fromBlock":"0x1"}', '{"fromBlock":"earliest"}', '{"fromBlock":"latest"}', '{"fromBlock":"0x1","toBlock":"0x1"}'];

/**
 * Returns sequences for the `eth_` methods. Their steps depend on each other too much to meet by chance.
 * @param {string} pause the steps that switch automine off
 */
export const stories = (pause) =>
  [
    ...RANGES.map((range) => `${LOG} ${LOG} eth_newFilter(${range}) ${POLL} ${LOG} ${POLL} ${POLL} eth_uninstallFilter(FILTER) eth_uninstallFilter(FILTER)`),
    `${LOG} eth_newFilter(${RANGES[1]}) ${LOG} ${POLL} eth_getLogs(${RANGES[1]}) eth_getFilterLogs(FILTER)`,
    `eth_newBlockFilter() evm_mine() ${LOG} ${POLL} ${POLL}`,
    `${pause} eth_newPendingTransactionFilter() ${LOG} ${POLL} ${POLL} eth_getTransactionReceipt(HASH)`,
    POLL,
    ...['HIGHER_CAP', 'HIGHER_TIP', 'HIGHER_BOTH'].map((name) => `${pause} eth_sendTransaction(BID) eth_sendTransaction(${name}) eth_getTransactionByHash(HASH)`),
    `${pause} eth_sendTransaction(UNPRICED) eth_getTransactionByHash(HASH)`,
    ...['TRANSFER', 'LOGGING'].map((name) => `eth_sendTransaction(${name}) eth_getTransactionReceipt(HASH) eth_getTransactionByHash(HASH)`),
    'eth_estimateGas(NO_SENDER) eth_estimateGas(UNFUNDED)',
    'eth_call(CALLER,"latest") eth_call(GAS_LEFT,"latest") eth_call(UNFUNDED,"latest")',
  ].map((story) => story.split(' '));

export const methodOf = (/** @type {string} */ step) => step.split('(')[0];

/** Returns a step as a method and its parameters. */
export function callOf(/** @type {string} */ step, /** @type {Parameters<typeof values>[0]} */ memory) {
  const known = values(memory);
  const list = step.slice(step.indexOf('(') + 1, -1).replace(/\b[A-Z][A-Z_]+\b/g, (word) => JSON.stringify(known[word]));
  return [methodOf(step), ...JSON.parse(`[${list}]`)];
}

/** Returns the random choices of a seed. */
function diceOf(/** @type {number} */ seed) {
  let state = seed;
  const below = (/** @type {number} */ count) => Math.floor(((state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32) * count);
  below(1);
  return { below, draw: (list) => list[below(list.length)] };
}

/**
 * Returns the sequence of a seed. Consecutive seeds begin with each of `firsts` in turn.
 * @type {(seed: number, firsts: string[], cheats: string[], length: number) => string[]}
 */
export function sequenceOf(seed, firsts, cheats, length) {
  const { below, draw } = diceOf(seed);
  const often = [...TRANSACTIONS, TRANSACTIONS[0], 'evm_snapshot()', 'evm_revert(NEWEST)'];
  return [firsts[seed % firsts.length], ...Array.from({ length: length - 1 }, () => draw(below(5) < 2 ? often : cheats))];
}

const sends = (/** @type {string} */ names) => names.replace(/\w+/g, 'eth_sendTransaction($&)');

/** What a test suite does, by subject. Each subject has a weight, and a repeated step is likelier. */
const SUBJECTS = {
  sends: [5, sends('TRANSFER LOGGING TWO_LOGS TWO_LOGS')],
  failures: [2, sends('REVERTING REVERTING LOG_AND_FAIL FROM_OTHER TOO_MUCH_GAS TOO_MUCH_VALUE')],
  snapshots: [2, 'evm_snapshot()'],
  reverts: [2, 'evm_revert(NEWEST) evm_revert(NEWEST) evm_revert(OLDEST) evm_revert(USED)'],
  time: [1, 'evm_increaseTime(1000) evm_mine(LATER) evm_setNextBlockTimestamp(LATER) evm_setTime(LATER_MS)'],
  blocks: [2, 'evm_mine() evm_mine() hardhat_mine("0x3")'],
  modes: [2, 'miner_stop() miner_start() evm_setAutomine(false) evm_setAutomine(true) evm_setAutomine(true) evm_setIntervalMining(600000) evm_setIntervalMining(0)'],
  filters: [1, 'eth_newFilter({}) eth_newFilter({"fromBlock":"0x0","topics":[TOPIC]}) eth_newBlockFilter() eth_newPendingTransactionFilter()'],
  subscriptions: [1, 'eth_subscribe("newHeads") eth_subscribe("logs",{}) eth_subscribe("logs",{"topics":[TOPIC]}) eth_subscribe("newPendingTransactions")'],
  polls: [3, `${POLL} eth_getFilterChanges(FIRST_FILTER)`],
  others: [2, 'eth_getFilterLogs(FILTER) eth_getLogs({"fromBlock":"0x0"}) eth_uninstallFilter(FILTER) eth_unsubscribe(SUBSCRIPTION)'],
};

export const MIXED = Object.values(SUBJECTS).flatMap(([, steps]) => steps.split(' '));

/**
 * Returns the mixed sequence of a seed. It begins to listen first, so that every block has events.
 * @type {(seed: number, isPossible: (step: string) => boolean, length: number) => string[]}
 */
export function mixOf(seed, isPossible, length) {
  // The first choices of neighboring seeds would be alike.
  const { draw } = diceOf(Math.imul(seed, 0x9e3779b1));
  const weighted = Object.entries(SUBJECTS).flatMap(([subject, [weight]]) => Array(weight).fill(subject));
  const opening = ['subscriptions', 'filters', 'subscriptions', 'snapshots'];
  return Array.from({ length }, (_, index) => draw(SUBJECTS[opening[index] ?? draw(weighted)][1].split(' ').filter(isPossible)));
}
