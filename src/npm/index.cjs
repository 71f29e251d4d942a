// Exports ganache's programmatic API on a Praline node, and clusters. The types are in `index.d.cts`.

'use strict';

const { privateProvider } = require('./lib/chain.cjs');
const { chaos } = require('./lib/chaos.cjs');
const { Cluster } = require('./lib/cluster.cjs');
const { OptionError } = require('./lib/options.cjs');
const { ProviderRpcError } = require('./lib/provider.cjs');
const { Server, ServerStatus } = require('./lib/server.cjs');

function server(options) {
  return new Server(options);
}

function provider(options) {
  return privateProvider(options);
}

function cluster(options) {
  return Cluster.start(options);
}

const praline = { server, provider, cluster, chaos, OptionError, ProviderRpcError, ServerStatus };
// The default export for ES modules and TypeScript.
praline.default = praline;
module.exports = praline;
