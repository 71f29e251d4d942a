/** Draws what the page's node stores, and names the members that run out of disk space. */

import { cluster } from './cluster.js';
import { html } from './draw.js';
import { grouped, plural } from './format.js';
import { home } from './rpc.js';

/** @param {number} bytes */
const size = (bytes) => (bytes < 2 ** 30 ? `${(bytes / 2 ** 20).toFixed(1)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`);

export function usage() {
  /** @type {{ name: string, url: string | null, status?: any }[]} */
  const members = cluster.members;
  const own = members.find(({ url }) => url === home);
  // Version 0.2.0 reports none of this.
  if (own?.status?.firstBlock === undefined) return null;
  const { firstBlock, disk, snapshots, branches } = own.status;
  const where = disk ? `in ${size(disk.usedBytes)}${disk.freeBytes === null ? '' : ` (${size(disk.freeBytes)} free)`}` : 'in memory';
  const low = members.filter(({ status }) => status?.disk?.isLow);
  return html`<p class="quiet usage">${own.name} keeps blocks from ${grouped(firstBlock)} on ${where}, ${plural(snapshots, 'snapshot')}
    and ${grouped(branches)} ${branches === 1 ? 'branch' : 'branches'}.
    ${low.map(({ name, status }) => html` <em>${name} has only ${size(status.disk.freeBytes)} of disk space left.</em>`)}</p>`;
}
