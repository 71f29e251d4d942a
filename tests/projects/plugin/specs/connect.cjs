// Gives a spec its chain, in Hardhat 2 or 3.

module.exports = async function connect(options) {
  const { default: hre } = await import('hardhat');
  const { provider, ethers } = hre.network.create ? await hre.network.create(options) : { ...hre.network, ethers: hre.ethers };
  return { hre, provider, ethers, call: (method, ...params) => provider.request({ method, params }) };
};
