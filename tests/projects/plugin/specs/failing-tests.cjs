// Tests that fail, for mocha and node:test.

const { FAILURES, deploy } = require('./clients.cjs');
const connect = require('./connect.cjs');

const { it } = globalThis.it ? globalThis : require('node:test');

for (const [name, fail] of Object.entries(FAILURES)) {
  it(name, async () => fail(await deploy(await connect())));
}
