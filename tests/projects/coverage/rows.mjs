// Finds the true call behind each row of a call tree, and returns the facts of all rows.
//
// An inlined function has no row, so a row's children may be anywhere in its true call. External
// calls and events are identified by their order, and writes by their order or their slots.

import {
  absent,
  assignmentFacts,
  fact,
  faultsIn,
  isAt,
  markFacts,
  pairUp,
  parameterFacts,
  roundFacts,
} from './facts.mjs';
import { callOf, itemsOf } from './truth.mjs';

const ofKind = (list, kind) => list.filter((one) => one.kind === kind);
const fullName = (contract, name) => (contract ? `${contract}.${name}` : name);
const namesOf = (row) => row.twins ?? [fullName(row.contract, row.function)];
const rowsOfFrame = (row) =>
  row.children.flatMap((one) => [one, ...(one.kind === 'call' ? [] : rowsOfFrame(one))]);

/** Returns the first row with its `children`. */
function nest(rows) {
  const path = [];
  for (const row of rows) {
    path[row.depth] = { ...row, children: [] };
    path[row.depth - 1]?.children.push(path[row.depth]);
  }
  return path[0];
}

/** Returns for each row of an external call, an event or a write the items that it may show. */
function anchorsOf(rows, items, isOptimized) {
  const anchors = new Map();
  for (const kind of ['call', 'event', 'write']) {
    const truths = ofKind(items, kind);
    ofKind(rows, kind).forEach((row, at) => {
      if (kind !== 'write' || !isOptimized) return anchors.set(row, truths.slice(at, at + 1));
      // An optimizer drops, joins and reorders writes. A slot that depends on the code may differ.
      const own = truths.filter(({ slot }) => slot === row.slot);
      if (own.length === 0 && row.before !== row.after) return anchors.set(row, truths);
      const isAlone =
        own.length === 1 && row.before !== row.after && truths.length === ofKind(rows, kind).length;
      return anchors.set(
        row,
        isAlone ? own : truths.filter(({ slot }) => !slot || slot === row.slot),
      );
    });
  }
  return anchors;
}

class FrameJudge {
  known = new Map();

  constructor(context, items, anchors) {
    Object.assign(this, context, { items, anchors });
  }

  isCodeOf({ source, firstLine, lastLine }, { path, range }) {
    const shown = this.tree.sources[source].path.replace(/^node_modules\//, '');
    return shown === path && firstLine === range?.[0] && lastLine === range[1];
  }

  /** Returns the facts of a row and of those below it, given that it shows this call. */
  factsOf(row, call) {
    if (!this.known.has(row)) this.known.set(row, new Map());
    const known = this.known.get(row);
    if (!known.has(call)) known.set(call, this.compare(row, call));
    return known.get(call);
  }

  compare(row, call) {
    const [{ code }, { site }, { enums }] = [row, call, this.tree];
    const at = (line) => ({ path: site.path, line });
    const rounds = roundFacts(code?.rounds ?? [], call, this.starts);
    const facts = this.childFacts(row, call, rounds.inRound);
    if (code || row.kind !== 'call') {
      const isRight = !code || this.isCodeOf(code, site);
      facts.push(
        fact(
          'names',
          at(site.lines[0]),
          isRight,
          `${row.text} shows the code at line ${code?.firstLine} instead`,
        ),
      );
      if (!isRight) return facts;
    }
    if (row.kind !== 'call' && site.name !== 'constructor')
      facts.push(...parameterFacts(row, call, enums));
    facts.push(
      ...markFacts('marks', code?.executed ?? [], call, this.starts),
      ...rounds.facts,
      ...assignmentFacts(code?.assignments ?? [], call, enums, rounds.inRound),
    );
    const [line, stop] = [code?.failedLine, call.visit.lines[0]];
    if (line !== undefined || (row.failed && row.kind !== 'call' && !call.hasFailed)) {
      const truth = call.hasFailed ? `has stopped at line ${stop}` : 'has not failed';
      facts.push(
        fact(
          'failed lines',
          at(line ?? stop),
          call.hasFailed && isAt(line, call.visit),
          `${row.text} ${truth}`,
        ),
      );
    } else if (row.failed || (call.hasFailed && row.kind === 'function'))
      facts.push(absent('failed lines', at(stop)));
    return facts;
  }

  childFacts(parent, call, inRound) {
    const { path, lines, name } = call.site;
    // The constructors of the bases and the initializers run in a constructor's header.
    const inner = name === 'constructor' ? this.items : call.inner;
    const visitOf = (item) => item.visits.get(call) ?? { lines, rounds: [undefined] };
    const rules = {
      candidates: (row) =>
        this.anchors.get(row)?.filter((item) => inner.includes(item)) ??
        ofKind(inner, row.kind).filter(({ site }) =>
          namesOf(row).includes(fullName(site.contract, site.name)),
        ),
      // With `viaIR`, the operands of a statement are evaluated in another order.
      mayFollow: (next, last) =>
        next.start >= last.end ||
        (this.build === 'viaIR' &&
          next.end <= last.start &&
          (name === 'constructor' || visitOf(next) === visitOf(last))),
      factsOf: (row, item) => {
        const [{ line, text }, visit] = [row, visitOf(item)];
        const placed =
          line === undefined
            ? absent('lines', { path, line: visit.lines[0] })
            : fact(
                'lines',
                { path, line },
                isAt(line, visit),
                `${text} belongs to line ${visit.lines[0]}`,
              );
        return [placed, ...inRound(row, visit), ...(item.site ? this.factsOf(row, item) : [])];
      },
      unpaired: (row) => [
        fact(
          row.function ? 'names' : 'lines',
          { path, line: row.line ?? lines[0] },
          false,
          `${row.text} has not happened at this point of ${name}`,
        ),
      ],
    };
    // A modifier surrounds its siblings and may have two rows, so it is outside of their order.
    const sequenceOf = (row) => {
      if (row.kind === 'modifier' || row.function === 'constructor') return row;
      return row.kind === 'write' && this.build !== 'plain' ? row.slot : 'others';
    };
    const sequences = Map.groupBy(
      parent.children.filter(({ kind }) => kind !== 'selfdestruct'),
      sequenceOf,
    );
    return [...sequences.values()].flatMap((rows) =>
      pairUp(rows, rules).flatMap(({ facts }) => facts),
    );
  }

  /** Returns the true call that the row of the frame itself shows. */
  entryOf({ code }, frame) {
    const calls = ofKind(this.items, 'function');
    const own = frame.isCreation
      ? code && calls.find(({ site }) => site.name === 'constructor' && this.isCodeOf(code, site))
      : calls[0];
    if (own) return own;
    // The frame has ended before its function began, or has none.
    const isCalled = (site) =>
      frame.isCreation
        ? site.name === 'constructor'
        : site.selector === frame.selector || /^(fallback|receive)$/.test(site.name);
    const site = code && this.sites.find((one) => isCalled(one) && this.isCodeOf(code, one));
    const call = callOf(
      site ?? { name: frame.isCreation ? 'constructor' : 'the frame', lines: [0, 0] },
    );
    return { ...call, inner: this.items, hasFailed: frame.hasFailed };
  }
}

function frameFacts(row, frame, context) {
  const [rows, items] = [rowsOfFrame(row), itemsOf(frame, context.sites)];
  const kinds = ['call', 'event', ...(context.build === 'plain' ? ['write'] : [])];
  const outline = (list, hasFailed) =>
    `${kinds.map((kind) => `${ofKind(list, kind).length} ${kind}s`).join(', ')} and ${hasFailed ? 'a' : 'no'} failure`;
  const [shown, truth] = [outline(rows, row.error), outline(items, frame.hasFailed)];
  const judge = new FrameJudge(context, items, anchorsOf(rows, items, context.build !== 'plain'));
  const entry = judge.entryOf(row, frame);
  const place = { path: entry.site.path, line: entry.site.lines[0] };
  const facts = [fact('frames', place, shown === truth, `${row.text} has ${truth}, not ${shown}`)];
  if (faultsIn(facts) > 0) return facts;
  const called = /^[^(]*\.(?!0x)([\w$]+)[({]/.exec(row.text)?.[1];
  if (called && entry.site.selector)
    facts.push(fact('names', place, called === entry.site.name, `is not ${row.text}`));
  // Each true call could have a row.
  const named = (list) => ofKind(list, 'function').length;
  const lacking =
    named(items.filter((item) => item !== entry && item.site?.name !== 'constructor')) -
    named(rows);
  return [
    ...facts,
    ...Array(Math.max(0, lacking)).fill(absent('names', place)),
    ...judge.factsOf(row, entry),
    ...ofKind(rows, 'call').flatMap((one) => frameFacts(one, judge.anchors.get(one)[0], context)),
  ];
}

/** Returns the facts of the trees of a build, each with the number of its `transaction`. */
export function factsOfTrees(trees, recording, sites, build) {
  const starts = new Set(
    ofKind(sites, 'statement').map(({ path, lines }) => `${path}:${lines[0]}`),
  );
  return trees.flatMap((tree, transaction) => {
    const frame = recording[transaction];
    const facts =
      frame && !tree.truncated
        ? frameFacts(nest(tree.rows), frame, { tree, sites, starts, build })
        : [absent('frames')];
    return facts.map((one) => ({ ...one, transaction }));
  });
}
