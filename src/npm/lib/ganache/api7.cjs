// Implements the exports of ganache 7, for the package `praline-ganache`.

'use strict';

const { privateProvider } = require('../chain.cjs');
const { Server } = require('../server.cjs');
const { rangeOfCaller } = require('./caller.cjs');
const { imitating } = require('./options.cjs');

/** The ranges in which every version has buffers on the stack of a step. Waffle 4 pins 7.4.3. */
const WITH_BUFFER_STACK = /^[=~]?7\.[0-6]\.\d+$/;

/** @param {Function} called */
const habitsFor = (called) => ({
  hasBufferStack: WITH_BUFFER_STACK.test(rangeOfCaller(called) ?? ''),
});

/** @param {object} [options] */
function provider(options) {
  return privateProvider(imitating('ganache', options), habitsFor(provider));
}

/** @param {object} [options] */
function server(options) {
  return new Server(imitating('ganache', options), {
    bindsAtOnce: true,
    habits: habitsFor(server),
  });
}

/** Truffle asks for the networks whose hardforks a fork knows by their block. */
const __experimental_info = () => ({
  version: '7.9.2',
  fork: { knownChainIds: [1, 17_000, 560_048, 11_155_111] },
});

module.exports = {
  provider,
  server,
  __experimental_info,
  default: { provider, server, __experimental_info },
};
