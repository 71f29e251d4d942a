// Compares what one row of a call tree states with one true call.
//
// A fact is `{kind, isShown, fault?, path, line}`. One that is not shown could have been.

import { isCompound, isEqual } from './types.mjs';

export const isWithin = (line, [first, last]) => first <= line && line <= last;
export const isAt = (line, visit) =>
  isWithin(line, visit.lines) || Boolean(visit.caller && isAt(line, visit.caller));
export const absent = (kind, place) => ({ kind, isShown: false, ...place });
export const fact = (kind, place, isRight, fault) => ({
  kind,
  isShown: true,
  ...place,
  fault: isRight ? undefined : fault,
});
export const faultsIn = (facts) =>
  facts.reduce((sum, { fault }) => sum + Number(Boolean(fault)), 0);
const json = (value) => JSON.stringify(value)?.slice(0, 300);

/**
 * Pairs each of the `shown` things with another true one, so that the fewest facts are wrong.
 * Returns the pairs `{truth, facts}`; one without a partner has the facts of `unpaired`.
 */
export function pairUp(shown, { candidates, mayFollow, factsOf, unpaired }) {
  let paths = [{ cost: 0, pairs: [] }];
  for (const one of shown) {
    const extend = (path, truth, facts, cost) => ({
      cost: path.cost + cost,
      last: truth ?? path.last,
      pairs: [...path.pairs, { truth, facts }],
    });
    const paired = candidates(one).flatMap((truth) => {
      const path = paths.find(
        ({ last, pairs }) =>
          (!last || mayFollow(truth, last)) && pairs.every((pair) => pair.truth !== truth),
      );
      if (!path) return [];
      const facts = factsOf(one, truth);
      return extend(path, truth, facts, faultsIn(facts));
    });
    const facts = unpaired(one);
    const all = [...paired, ...paths.map((path) => extend(path, undefined, facts, 1000))];
    // Of the paths that end alike, only the best one can win.
    const ends = new Set();
    paths = all
      .sort((a, b) => a.cost - b.cost)
      .filter(({ last }) => !ends.has(last) && ends.add(last));
  }
  return paths[0].pairs;
}

const coreOf = (type) => (type.item ? coreOf(type.item) : type);
const shapeOf = (type) => {
  const fields = type.components ?? coreOf(type).fields;
  return `${type.type}${fields ? `(${fields.map((one) => `${shapeOf(one)} ${one.name}`)})` : ''}`;
};

function enumFacts(slot, type, enums, place) {
  const core = coreOf(type);
  if (core.fields)
    return core.fields.flatMap((one, at) => enumFacts(slot.components[at], one, enums, place));
  const name = /^enum ([^[]+)/.exec(slot.internalType)?.[1];
  if (!enums?.[name]) return core.enum ? [absent('enums', place)] : [];
  // A path tells namesakes in two files apart.
  const declared = name.replace(/.*\.sol\./, '');
  const [shown, truth] = [`${declared} {${enums[name]}}`, `${core.enum} {${core.members}}`];
  return [fact('enums', place, shown === truth, `${slot.name} is ${truth}, not ${shown}`)];
}

/** `value` is `undefined` if the variable never had one, and `null` if it cannot be compared. */
function slotFacts(kind, slot, { name, type, location }, value, enums, place) {
  if (slot?.value === undefined) return type && value !== undefined ? [absent(kind, place)] : [];
  if (!type && location === 'memory') return [];
  // A variable of assembly is a word, which may be a number or bytes.
  const isWord = location === 'assembly' && slot.type === 'bytes32';
  const own = isWord ? { ...slot, type: 'uint256', value: `${BigInt(slot.value)}` } : slot;
  const [shown, truth] = [shapeOf(own), type ? shapeOf(type) : 'a reference'];
  const typed = fact('types', place, shown === truth, `${name} is ${truth}, not ${shown}`);
  if (typed.fault) return [typed];
  const isRight = value !== undefined && isEqual(own.value, value, type);
  const valued = fact(kind, place, isRight, `${name} is ${json(value)}, not ${json(own.value)}`);
  return [typed, ...(value === null ? [] : [valued]), ...enumFacts(slot, type, enums, place)];
}

export function parameterFacts(row, call, enums) {
  const place = { path: call.site.path, line: call.site.lines[0] };
  return ['arguments', 'results'].flatMap((key) => {
    const [slots, variables] = [row[key] ?? [], call.site[key]];
    if (slots.length === 0)
      return row.kind === 'function' && !row.twins
        ? variables.flatMap((one, at) =>
            slotFacts(key, undefined, one, call[key][at], enums, place),
          )
        : [];
    const [shown, truth] = [slots, variables].map((list) => json(list.map(({ name }) => name)));
    if (shown !== truth)
      return fact('names', place, false, `the ${key} are ${truth}, not ${shown}`);
    return variables.flatMap((one, at) => {
      const kind = one.type && isCompound(one.type) ? 'compounds' : key;
      return slotFacts(kind, slots[at], one, call[key][at], enums, place);
    });
  });
}

/** A line on which no statement begins has run if it continues one that has, or opens its block. */
export function markFacts(kind, executed, { site, ran }, starts) {
  const { path } = site;
  const sites = [site, ...ran];
  const begun = new Set(
    sites.filter((one) => one.kind === 'statement').map(({ lines }) => lines[0]),
  );
  const hasRun = (line) =>
    begun.has(line) ||
    line === site.loop?.[0] ||
    (!starts.has(`${path}:${line}`) &&
      sites.some(({ lines, braces }) => isWithin(line, lines) || braces?.includes(line)));
  // A round need not repeat its loop's header, or what the rounds inside it have.
  const isOwn = (line) =>
    !site.loop ||
    (line !== site.loop[0] &&
      sites.some(({ lines, depth }) => lines[0] === line && depth === site.depth + 1));
  return [
    ...executed.map((line) =>
      fact(
        kind,
        { path, line },
        hasRun(line) && isWithin(line, site.loop ?? site.range),
        'is marked, but has not run',
      ),
    ),
    ...[...begun]
      .filter((line) => isOwn(line) && !executed.includes(line))
      .map((line) => absent(kind, { path, line })),
  ];
}

/** Returns the facts of a row's rounds, and a function that judges the `round` of what is in it. */
export function roundFacts(shown, call, starts) {
  const { path } = call.site;
  const ofLoop = (line) => call.rounds.filter(({ site }) => site.loop[0] === line);
  const peersOf = (round) => shown.filter(({ firstLine }) => firstLine === round.firstLine);
  const truths = shown.map((round) => ofLoop(round.firstLine)[peersOf(round).indexOf(round)]);
  // What happens in a loop that is left out belongs to the round around that loop.
  const indexOf = (round) =>
    round && (truths.includes(round) ? truths.indexOf(round) : indexOf(round.parent));
  const facts = shown.flatMap((round, at) => {
    const [truth, place] = [truths[at], { path, line: round.firstLine }];
    const [count, real] = [peersOf(round).length, ofLoop(round.firstLine).length];
    if (count !== real) return fact('rounds', place, false, `has ${real} rounds, not ${count}`);
    const isRight =
      round.lastLine === truth.site.loop[1] &&
      (round.parent ?? undefined) === indexOf(truth.parent) &&
      call.rounds.indexOf(truth) > call.rounds.indexOf(truths[at - 1]) &&
      shown.every(
        (other, index) =>
          !truths[index] || (other.loop === round.loop) === (truths[index].site === truth.site),
      );
    return [
      fact(
        'rounds',
        place,
        isRight,
        `round ${at} has the lines ${truth.site.loop} and the parent ${indexOf(truth.parent)}: ${json(round)}`,
      ),
      ...markFacts('marks of rounds', round.executed, truth, starts),
    ];
  });
  const missing = call.rounds.filter((round) => !truths.includes(round));
  const inRound = ({ round, name, text }, visit) => {
    const allowed = visit.rounds.map(indexOf);
    if (round === undefined && allowed.includes(undefined)) return [];
    const fault = `${name ?? text} is in round ${allowed.map((one) => one ?? 'none').join(' or ')}, not ${round ?? 'none'}`;
    return [fact('round indexes', { path, line: visit.lines[0] }, allowed.includes(round), fault)];
  };
  return {
    facts: [...facts, ...missing.map(({ site }) => absent('rounds', { path, line: site.loop[0] }))],
    inRound,
  };
}

function kindOfLocal({ type, location }) {
  if (location === 'assembly') return 'locals of assembly';
  return type && isCompound(type) ? 'compound locals' : 'locals';
}

export function assignmentFacts(shown, call, enums, inRound) {
  const { path } = call.site;
  const valueFacts = (slot, { site, value }) =>
    slotFacts(kindOfLocal(site), slot, site, value, enums, { path, line: site.line });
  const pairs = pairUp(shown, {
    // The parts of a tuple share their `lines`. Each may have its own line, and they have no order.
    candidates: ({ name, line }) =>
      call.assignments.filter(
        ({ site }) =>
          site.name === name &&
          (site.line === line || (site.isInTuple && isWithin(line, site.lines))),
      ),
    mayFollow: (next, last) =>
      next.start > last.start ||
      (next.visit === last.visit && next.site.isInTuple && last.site.isInTuple),
    factsOf: (slot, truth) => [...valueFacts(slot, truth), ...inRound(slot, truth.visit)],
    unpaired: ({ name, line, value }) => [
      fact(
        'locals',
        { path, line },
        false,
        `${name} = ${json(value)} is no assignment here, or is out of order`,
      ),
    ],
  });
  const missing = call.assignments.filter((one) => pairs.every(({ truth }) => truth !== one));
  return [
    ...pairs.flatMap(({ facts }) => facts),
    ...missing.flatMap((one) => valueFacts(undefined, one)),
  ];
}
