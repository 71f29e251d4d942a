// A script that prints its errors. With NODE_URL, it is a front end of that node.

const { FAILURES, deploy } = require('./clients.cjs');
const connect = require('./connect.cjs');

async function main() {
  const url = process.env.NODE_URL;
  const tills = await deploy(url ? { url } : await connect());
  for (const [name, fail] of Object.entries(FAILURES)) {
    console.log(name);
    await fail(tills).catch(console.log);
  }
}

main();
