/** Replaced in browser tabs. Nodes with ports have no such functions. */

export const tabs = new Map(); // by the member's name: {href: where its tab is opened, note: `hidden`, `late by 300 ms`, …, restart: if its node has ended}

/** The address of a member in another tab, for `nodeAt`. */
export const inTab = (name) => `tab:${name}`;

/** This tab's member, and the values that were pushed last: {index, key, value}, the newest first. */
export const ownTab = { name: undefined, values: [] };
