// `chain(name)` and `createChain(options)`: further chains of a cluster, each with a provider and URLs of its own.

'use strict';

const { Provider } = require('./provider.cjs');

/** A provider for a named chain. The chain stays after `disconnect`. */
class NamedChain extends Provider {
  /**
   * @param {InstanceType<typeof Provider>} parent a provider of the same node
   * @param {{name: string, url: string}} listed
   */
  constructor(parent, { name, url }) {
    super({
      start: async () => url.replace(/^https?:\/\//, ''),
      stop: async () => {},
      logged: () => parent._logged(),
      headers: parent._headers,
      options: () => parent.getOptions(),
      initialAccounts: () => parent.getInitialAccounts(),
    });
    this.name = name;
    this.url = url;
    this.webSocketUrl = url.replace(/^http/, 'ws');
  }
}

/** @type {(parent: InstanceType<typeof Provider>, name: string) => Promise<NamedChain>} */
async function findChain(parent, name) {
  const listed = await parent.request({ method: 'chain_list' });
  const [address] = (await /** @type {any} */ (parent)._start()).split(/\/(?:chain|branch)\//);
  const all = [{ name: 'main', url: `http://${address}` }, ...listed];
  const found = all.find((chain) => chain.name === String(name));
  if (!found) throw new Error(`praline: there is no chain \`${name}\`, only ${all.map((chain) => chain.name).join(', ')}`);
  return new NamedChain(parent, found);
}

/** @type {(parent: InstanceType<typeof Provider>, options: object) => Promise<NamedChain>} */
async function createChain(parent, options) {
  return new NamedChain(parent, await parent.request({ method: 'chain_create', params: [options] }));
}

module.exports = { createChain, findChain };
