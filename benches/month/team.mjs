// What a team does to its chain in a day, and the account of its acknowledged writes.

/** @typedef {import('./processes.mjs').Server} Server */

const SENDER = '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266';
/** Stores the block's number in the slot of its last byte, and emits a log. So the state is bounded, and history grows. */
const [SINK, SINK_CODE] = [`0x${'51'.repeat(20)}`, '0x4360ff4316555f5fa000'];
const PAYEE = `0x${'52'.repeat(20)}`;
/** The calls of each part of a day that stay in the chain. */
const CALLS = 5;

const hex = (/** @type {number} */ number) => `0x${number.toString(16)}`;

export class Team {
  /** The acknowledged transactions that no revert has removed. */
  #sent = 0;
  /** The hashes of the newest ones. @type {string[]} */
  #unchecked = [];

  /** @param {Server} server */
  async begin(server) {
    await server.call('anvil_setBlockTimestampInterval', 1);
    await server.call('anvil_setCode', SINK, SINK_CODE);
  }

  /**
   * Sends one wei, and returns the milliseconds until its receipt.
   * @param {Server} server
   */
  async pay(server, to = PAYEE) {
    const began = performance.now();
    const hash = await server.call('eth_sendTransaction', { from: SENDER, to, value: '0x1', gas: '0x20000' });
    // anvil mines after its response.
    while (!(await server.call('eth_getTransactionReceipt', hash)));
    this.#sent += 1;
    this.#unchecked.push(hash);
    return performance.now() - began;
  }

  /**
   * Lives through a part of a day: calls, a test that reverts, and empty blocks. Returns a snapshot that is left behind.
   * @param {Server} server
   * @param {number} blocks
   * @returns {Promise<string>}
   */
  async work(server, blocks) {
    for (let call = 0; call < CALLS; call += 1) await this.pay(server, SINK);
    const snapshot = await server.call('evm_snapshot');
    await this.pay(server, SINK);
    if (!(await server.call('evm_revert', snapshot))) throw new Error(`snapshot ${snapshot} is gone`);
    this.#sent -= 1;
    this.#unchecked.pop();
    const left = await server.call('evm_snapshot');
    await server.call('anvil_mine', hex(Math.max(1, blocks - CALLS)), '0x1');
    return left;
  }

  /**
   * Counts what the servers lack or have twice: by the nonce and the balances for all days, and by the receipts of the
   * newest `receipts` transactions.
   * @param {Server[]} servers
   * @param {number} receipts
   */
  async lost(servers, receipts) {
    const hashes = this.#unchecked.splice(0).slice(-receipts);
    let lost = 0;
    for (const server of servers) {
      const read = async (/** @type {string} */ method, /** @type {string} */ address) => Number(await server.call(method, address, 'latest'));
      const received = (await read('eth_getBalance', SINK)) + (await read('eth_getBalance', PAYEE));
      lost += Math.abs(this.#sent - received) + Math.abs(this.#sent - (await read('eth_getTransactionCount', SENDER)));
      for (const hash of hashes) lost += (await server.call('eth_getTransactionReceipt', hash))?.status === '0x1' ? 0 : 1;
    }
    return lost;
  }

  get sent() {
    return this.#sent;
  }
}
