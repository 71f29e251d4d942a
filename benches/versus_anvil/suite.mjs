// A contract suite as projects have them, through ethers: each test takes a snapshot, deploys, sends, calls, and reverts.
//
//   node benches/versus_anvil/suite.mjs URL TESTS     # prints the milliseconds
//
// Needs `npm ci --prefix tests/clients`.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { Token } from '../../tests/clients/lib/contracts.mjs';

const require = createRequire(new URL('../../tests/clients/package.json', import.meta.url));
const { ContractFactory, JsonRpcProvider } = require('ethers');

const [url, tests] = process.argv.slice(2);
// One request a call, and no cached answers: as Hardhat's and Foundry's own clients do.
const options = { batchMaxCount: 1, cacheTimeout: -1, pollingInterval: 10, staticNetwork: true };
const provider = new JsonRpcProvider(url, 31337, options);
const owner = await provider.getSigner(0);
const friend = await (await provider.getSigner(1)).getAddress();
const factory = new ContractFactory(Token.abi, Token.bytecode, owner);

// anvil mines after its response, and ethers' `wait` can miss that block for good.
async function mined({ hash }) {
  while (!(await provider.getTransactionReceipt(hash)));
}

async function test() {
  const snapshot = await provider.send('evm_snapshot', []);
  const token = await factory.deploy(1000n);
  await mined(token.deploymentTransaction());
  await mined(await token.transfer(friend, 10n));
  assert.equal(await token.balanceOf(friend), 10n);
  await assert.rejects(token.transfer.staticCall(friend, 5000n), /InsufficientBalance/);
  assert.equal(await provider.send('evm_revert', [snapshot]), true);
}

await test(); // The first one also compiles the client's own code.
const start = performance.now();
for (let done = 0; done < Number(tests); done += 1) await test();
console.log(performance.now() - start);
provider.destroy();
