// Derives the keys of a mnemonic (BIP-39, BIP-32). The node's own derivation has neither a passphrase nor a first index.

'use strict';

const { createECDH, createHmac, pbkdf2Sync } = require('node:crypto');

/** The order of secp256k1. */
const ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
const HARDENED = 2 ** 31;

/** @typedef {{key: Buffer, chainCode: Buffer}} Extended */

/** @param {Buffer} bytes */
const number = (bytes) => BigInt(`0x${bytes.toString('hex')}`);

/** @type {(secret: Buffer | string, data: Buffer) => Extended} */
function split(secret, data) {
  const digest = createHmac('sha512', secret).update(data).digest();
  return { key: digest.subarray(0, 32), chainCode: digest.subarray(32) };
}

/** @type {(parent: Extended) => (index: number) => Extended} */
function childrenOf({ key, chainCode }) {
  const curve = createECDH('secp256k1');
  curve.setPrivateKey(key);
  return (index) => {
    const start = index >= HARDENED ? [Buffer.alloc(1), key] : [curve.getPublicKey(null, 'compressed')];
    const data = Buffer.concat([...start, Buffer.alloc(4)]);
    data.writeUInt32BE(index, 33);
    const child = split(chainCode, data);
    return { ...child, key: Buffer.from(((number(child.key) + number(key)) % ORDER).toString(16).padStart(64, '0'), 'hex') };
  };
}

/**
 * @param {{mnemonic: string, passphrase: string, path: string, initialIndex: number, count: number}} accounts
 * @returns {string[]}
 */
function deriveKeys({ mnemonic, passphrase, path, initialIndex, count }) {
  if (!/^m(\/\d+'?)+\/?$/.test(path)) throw new Error(`praline: \`accounts.path\` ${path} is no BIP-32 path`);
  const seed = pbkdf2Sync(mnemonic.trim().normalize('NFKD'), `mnemonic${passphrase}`.normalize('NFKD'), 2048, 64, 'sha512');
  let childAt = childrenOf(split('Bitcoin seed', seed));
  for (const [, index, mark] of path.matchAll(/(\d+)('?)/g)) childAt = childrenOf(childAt(Number(index) + (mark ? HARDENED : 0)));
  return Array.from({ length: count }, (_, step) => `0x${childAt(initialIndex + step).key.toString('hex')}`);
}

module.exports = { deriveKeys };
