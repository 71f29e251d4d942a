// Orders a node's output relative to its responses, which arrive through another channel. The node
// repeats a numbered mark from its standard input after the lines of all that it has done before.

'use strict';

const { clearTimeout, setTimeout } = require('./timers.cjs');

const MARK = 'praline-mark ';
/** A node drops lines that are not read in time, and the mark may be one of them. */
const WAIT_LIMIT_MS = 2000;

class OutputMarks {
  #input;
  #count = 0;
  /** @type {Map<number, () => void>} */
  #awaited = new Map();

  /** @param {import('node:child_process').ChildProcessWithoutNullStreams} child */
  constructor(child) {
    this.#input = child.stdin;
    child.once('close', () => this.#reach(Infinity));
  }

  /** Asks for a mark, and waits for it. */
  async next() {
    const number = ++this.#count;
    // The timer also keeps this program running, which an idle node does not.
    const timer = setTimeout(() => this.#reach(number), WAIT_LIMIT_MS);
    this.#input.write(`${MARK}${number}\n`);
    await new Promise((resolve) => this.#awaited.set(number, () => resolve(undefined)));
    clearTimeout(timer);
  }

  /**
   * Returns whether a line of the output is a mark.
   * @param {string} line
   */
  takes(line) {
    if (line.startsWith(MARK)) this.#reach(Number(line.slice(MARK.length)));
    return line.startsWith(MARK);
  }

  /** @param {number} reached the node skips a mark if it already has a later one */
  #reach(reached) {
    for (const [number, resolve] of this.#awaited) {
      if (number > reached) break;
      this.#awaited.delete(number);
      resolve();
    }
  }
}

module.exports = { OutputMarks };
