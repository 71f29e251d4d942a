// Each of these functions also succeeds with too little gas for its inner call of `fill`.

const assert = require('node:assert/strict');
const connect = require('./connect.cjs');

for (const name of ['tryFill', 'tryDeepFill', 'starveAndFill']) {
  it(name, async () => {
    const till = await (await connect()).ethers.deployContract('Till');
    const gasLimit = await till[name].estimateGas();
    await till[name]({ gasLimit: (gasLimit * 9n) / 10n });
    assert.equal(await till.total(), 0n);
    await till[name]({ gasLimit });
    assert.equal(await till.total(), 1n);
  });
}
