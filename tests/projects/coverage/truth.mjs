// Turns the recording of a frame into the true calls of its functions and modifiers.
//
// A visit is one execution of a statement, of a part of a loop, or of a modifier's name in a
// header. It has its `lines`, and the `rounds` that it can be said to belong to.

/** Returns a call of a function or a modifier in which nothing has run yet. */
export function callOf(site, parent) {
  const visit = { lines: site.lines, rounds: [undefined] };
  const lists = { arguments: [], results: [], assignments: [], rounds: [], open: [], inner: [] };
  return { kind: site.kind, site, parent, visit, ran: new Set(), modifiers: new Map(), ...lists };
}

function advance(call, site) {
  const before = call.visit;
  // A function of assembly runs inside the statement that has called it.
  const caller = site.isInYulFunction ? (before.caller ?? before) : undefined;
  const depth = site.depth + (caller?.depth ?? 0);
  const [ended] = call.open.splice(depth);
  if (site.kind === 'round') {
    const round = { site, parent: call.open.at(-1), ran: new Set() };
    call.rounds.push(round);
    call.open.push(round);
    if (before.kind === 'condition') before.rounds.push(round);
  }
  // A loop's condition lies between two rounds, and may be counted to either or to none.
  const rounds = [call.open.at(-1), ...(site.kind === 'condition' && ended ? [ended] : [])];
  call.visit = { kind: site.kind, lines: site.lines, rounds, depth, caller };
  for (const { ran } of [call, ...call.open]) ran.add(site);
}

/**
 * Returns the items of a frame in the order of their starts: functions, modifiers, external calls,
 * writes and events. Each has `visits`, which tells where each call around it was at that time.
 */
export function itemsOf(frame, sites) {
  const [items, stack] = [[], []];
  const add = (item) => {
    Object.assign(item, { start: items.length, end: items.length + 1, visits: new Map() });
    for (let call = stack.at(-1); call; call = call.parent) {
      item.visits.set(call, call.visit);
      call.inner.push(item);
      call.end = item.end;
    }
    items.push(item);
    return item;
  };
  for (const entry of frame.entries) {
    const [site, call] = [sites[entry.site], stack.at(-1)];
    switch (site?.kind) {
      case undefined:
        add({ ...entry });
        break;
      case 'function':
        stack.push(add(callOf(site, call)));
        break;
      case 'modifier': {
        // A modifier that an earlier one runs several times is one call.
        const { lines } = call.visit;
        if (!call.modifiers.has(lines)) call.modifiers.set(lines, add(callOf(site, call)));
        stack.push(call.modifiers.get(lines));
        break;
      }
      case 'suspend':
        stack.push(call.parent);
        break;
      case 'resume':
        stack.pop();
        call.visit = stack.at(-1).visits.get(call);
        break;
      case 'exit':
        stack.pop();
        break;
      case 'arguments':
      case 'results':
        call[site.kind].push(entry.value);
        break;
      case 'assignment': {
        const visit = (!site.isInYulFunction && call.visit.caller) || call.visit;
        call.assignments.push({ site, value: entry.value, visit, start: call.assignments.length });
        break;
      }
      default:
        advance(call, site);
    }
  }
  for (const call of stack) call.hasFailed = frame.hasFailed;
  return items;
}
