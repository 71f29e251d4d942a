// Gives a spec its chain, in Hardhat 2 or 3.

module.exports = async function connect(options) {
  const { default: hre } = await import('hardhat');
  const create = hre.network.create ?? hre.network.connect;
  const connection = create ? await create.call(hre.network, options) : { ...hre.network, ethers: hre.ethers };
  const { provider, ethers } = connection;
  return { hre, provider, ethers, close: connection.close?.bind(connection), call: (method, ...params) => provider.request({ method, params }) };
};
