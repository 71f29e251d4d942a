// Writes the config file of a cluster on this machine, from keys, ports and options.
//
// A data folder belongs to the cluster that created it. So the generated keys of the nodes and the mnemonic of the accounts are
// stored in the folder, and used again.

'use strict';

const { generateKeyPairSync } = require('node:crypto');
const { mkdirSync, readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { weiToEther } = require('./options.cjs');

/** Generates an ed25519 key pair in Praline's form: the secret key is the seed and the public key. */
function keyPair() {
  const { d, x } = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' });
  const hex = (part) => Buffer.from(part, 'base64url').toString('hex');
  return { publicKey: hex(x), secretKey: hex(d) + hex(x) };
}

const memoryFile = (folder) => join(folder, 'praline-npm.json');

/** Reads the generated keys and mnemonic of a data folder: `{keys, mnemonic}`, each `undefined` if it is missing. */
function recall(folder) {
  if (folder === undefined) return {};
  try {
    return JSON.parse(readFileSync(memoryFile(String(folder)), 'utf8'));
  } catch (error) {
    if (error.code === 'ENOENT') return {};
    throw new Error(`praline: ${memoryFile(String(folder))} cannot be read: ${error.message}`);
  }
}

function remember(folder, memory) {
  if (folder === undefined) return;
  mkdirSync(String(folder), { recursive: true });
  writeFileSync(memoryFile(String(folder)), `${JSON.stringify(memory, null, 2)}\n`, { mode: 0o600 });
}

/** Keeps the real clock for a folder in which `chain.time` did not start the clock, because a stored chain cannot change that. */
function keepClock(config, memory) {
  if (memory.keys && !memory.clock) delete config.chain?.clock;
}

/** Generates the key pairs of `count` nodes. */
const makeKeys = (count) => Array.from({ length: count }, keyPair);

/** Formats a value in TOML, whose strings and lists of strings are equal to JSON's. */
const literal = (value) => (typeof value === 'string' || Array.isArray(value) ? JSON.stringify(value) : String(value));
const section = (header, entries) =>
  [header, ...Object.entries(entries).map(([key, value]) => `${key} = ${literal(value)}`), ''].join('\n');

/**
 * @param read the result of `readOptions`
 * @param members `{rpc, peer, publicKey, secretKey}` of each; port 0 lets the system choose
 */
function configText({ config, accounts }, members, { allowFaults = false } = {}) {
  const all = allowFaults ? { ...config, server: { ...config.server, allow_faults: true } } : config;
  const sections = Object.entries(all).map(([name, entries]) => section(`[${name}]`, entries));
  for (const { secretKey, index, balance } of accounts) {
    const identity = secretKey ? { private_key: secretKey } : { mnemonic_index: index };
    sections.push(section('[[account]]', { ...identity, balance_ether: weiToEther(balance) }));
  }
  members.forEach(({ rpc, peer, publicKey, secretKey }, index) => {
    sections.push(section('[[member]]', { name: `node${index + 1}`, peer, rpc, public_key: publicKey, secret_key: secretKey }));
  });
  return sections.join('\n');
}

module.exports = { configText, keepClock, makeKeys, recall, remember };
