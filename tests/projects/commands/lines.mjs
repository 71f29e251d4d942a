// Draws command lines from a seed: related flags, repetitions, and quotes that no shell has removed.

import { createHash } from 'node:crypto';
import { GROUPS } from './flags.mjs';

const kebab = (name) => name.replace(/(?<=\w)[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** Returns the words of one flag, in one of the forms that its parser reads. */
function spell(pick, names, values, isYargs) {
  let name = pick(names);
  if (isYargs) name = pick([name, name, name.length === 2 ? `-${name}` : kebab(name)]);
  if (values.length === 0) {
    return isYargs ? pick([[name], [name], [name, 'true'], [`${name}=true`]]) : [name];
  }
  const value = pick(values);
  if (Array.isArray(value)) return [name, ...value];
  const quote = isYargs ? pick(['', '', '"', "'"]) : '';
  const quoted = quote + value + quote;
  const glued = name.length === 2 && /^\d+$/.test(value) ? [[name + value]] : [];
  return pick([[name, quoted], [`${name}=${quoted}`], ...glued]);
}

/** `spellings` lists the names of each flag of the real tool. */
export function drawLine(tool, spellings, seed) {
  let draws = 0;
  const draw = () => createHash('sha256').update(`${tool} ${seed} ${draws++}`).digest();
  const pick = (list) => list[draw().readUInt32BE() % list.length];
  const [groups, isYargs] = [GROUPS[tool], tool.startsWith('ganache')];
  // Consecutive seeds begin with each flag in turn.
  const all = groups.flatMap((group) => Object.keys(group).map((key) => [group, key]));
  const [group, first] = all[seed % all.length];
  const chosen = new Map([[first, group]]);
  // The last group describes a fork, so it needs its URL.
  if (group === groups.at(-1)) chosen.set(Object.keys(group)[0], group);
  for (const other of [group, pick(groups.slice(0, -1))]) {
    chosen.set(pick(Object.keys(other)), other);
  }
  const flags = [...chosen];
  if (isYargs && pick([true, false, false, false])) flags.push(pick(flags));
  const spelled = flags.map(([key, { [key]: values }]) => {
    const own = key.split(' ');
    const names = spellings.find((known) => known.includes(own[0])) ?? [];
    return spell(pick, [...names, ...own], values, isYargs);
  });
  const fixesAccounts = ['-d', '-m', '-s', '--account'].some((key) => chosen.has(key));
  const repeated = spelled.filter((_, index) => flags[index] === flags.at(-1));
  const isOne = (words) => /(^|=|^-\w)["']?1["']?$/.test(words.at(-1));
  return {
    words: spelled.flat(),
    repeatsWithOne: repeated.length > 1 && isOne(repeated.at(-1)),
    repeats: flags.length > chosen.size,
    hasRandomAccounts: isYargs ? !fixesAccounts : chosen.has('--mnemonic-random'),
  };
}
