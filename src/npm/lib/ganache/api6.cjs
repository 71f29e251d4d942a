// Implements the exports of ganache-core 2 and ganache-cli 6, for the package `praline-ganache-6`.

'use strict';

const { privateProvider } = require('../chain.cjs');
const { Server } = require('../server.cjs');
const { fromGanache6 } = require('./options.cjs');
const { Provider6 } = require('./provider6.cjs');
const { Server6 } = require('./server6.cjs');

const version = '2.13.2';
const habits = { delaysEvents: false };

/** @param {object} [options] */
function provider(options) {
  return new Provider6(privateProvider(fromGanache6(options), habits), options);
}

/** @param {object} [options] */
function server(options) {
  return new Server6(new Server(fromGanache6(options), { bindsAtOnce: true, habits }), options);
}

module.exports = { provider, server, version, default: { provider, server, version } };
