module.exports = {
  networks: { development: { url: process.env.PRALINE_URL, network_id: '*' } },
  mocha: { timeout: 60_000 },
  // npm's solc, so that nothing is downloaded.
  compilers: { solc: { version: require.resolve('solc/soljson.js'), settings: { evmVersion: 'paris' } } },
};
