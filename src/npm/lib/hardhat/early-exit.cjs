// Fails a run of tests that ends before its result is known.
//
// Hardhat 2 sets its exit code after the tests. If the run waits for something that does not keep
// Node.js alive, such as a fake timer, the process would end with 0 instead. Hardhat 3 awaits the
// run at the top level of a module, so Node.js itself fails there.

'use strict';

/**
 * @template T
 * @param {() => Promise<T>} tests
 * @returns {Promise<T>}
 */
async function failOnEarlyExit(tests) {
  // Unlike an empty event loop, `process.exit` is the suite's own decision.
  let isIdle = false;
  const noteIdle = () => (isIdle = true);
  const fail = (/** @type {number} */ code) => {
    if (!isIdle || code !== 0) return;
    console.error('praline: the run has failed, because it ended before its tests had finished');
    process.exitCode = 1;
  };

  process.on('beforeExit', noteIdle).on('exit', fail);
  try {
    return await tests();
  } finally {
    process.off('beforeExit', noteIdle).off('exit', fail);
  }
}

module.exports = { failOnEarlyExit };
