// The ways in which Praline's chain may differ from the original's. docs/differences.md has a row
// for each, under "Command lines". A rule gets both chains, and states Praline's value.

import { isDeepStrictEqual } from 'node:util';

const isNear = (ours, theirs) => Math.abs(ours / theirs - 1) < 0.001;

/** Each rule has the start of its row, a pattern for `TOOL WORDS…`, and a check for each field. */
export const RULES = [
  [
    '`--disable-block-gas-limit`',
    /^anvil.*--disable-(block-)?gas-limit/,
    { gasLimit: (ours) => ours === 30e6 },
  ],
  [
    'a gas limit above 2^63',
    /^anvil/,
    { gasLimit: (ours, theirs) => ours === 2 ** 63 && theirs > ours },
  ],
  [
    '`--optimism` on a fork',
    /^anvil(?=.*optimism)(?=.*UPSTREAM)/,
    { miner: (ours) => /^0x420+11$/.test(ours) },
  ],
  [
    '`--gasPrice` below',
    /^ganache /,
    { gasPrice: (ours, theirs, chain) => theirs < ours && isNear(ours, (chain.baseFee * 7) / 8) },
  ],
  [
    '`--fork.preLatestConfirmations`',
    /onfirmations[ =]\W?2/,
    {
      number: (ours, theirs) => ours === theirs - 2,
      baseFee: (ours, theirs) => isNear(ours, theirs * (8 / 7) ** 2),
      paidPrice: (ours, theirs) => isNear(ours, theirs * (8 / 7) ** 2),
    },
  ],
  [
    '`hardhat node`',
    /^hardhat/,
    {
      gas: (ours, theirs) => ours === theirs - 1,
      paidPrice: (ours, _, chain) => ours === chain.gasPrice,
    },
  ],
];

/** Returns whether the original has started a chain that nobody can use, which proves nothing. */
export function isBroken(tool, { words, repeats, repeatsWithOne }, theirs) {
  // ganache turns a repeated value into a list, and anvil cannot pay its own fee with these flags.
  const isSuspect = tool === 'anvil' ? /priority-fee|canyon/.test(words) : repeats;
  const hasNoNumber = Object.values(theirs).some((value) => value === null || Number.isNaN(value));
  // yargs takes a repeated value of 1 for a counter, so `-a 1 -a 1` gives two accounts by accident.
  return (
    'refused' in theirs ||
    repeatsWithOne ||
    (isSuspect && (theirs.transfer !== 'mined' || hasNoNumber))
  );
}

/** Returns a line for each difference that no rule explains. */
export function unexplained(tool, { words }, ours, theirs) {
  if (ours.refused) return [ours.refused];
  const rules = RULES.filter(([, pattern]) => pattern.test([tool, ...words].join(' ')));
  return Object.keys(theirs)
    .filter((field) => !isDeepStrictEqual(ours[field], theirs[field]))
    .filter(
      (field) => !rules.some(([, , checks]) => checks[field]?.(ours[field], theirs[field], ours)),
    )
    .map((field) => `${field}: ${ours[field]}, but ${theirs[field]} in the original`);
}
