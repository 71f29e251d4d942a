/** Shows a failed call or estimate that the node has kept, as it ran then. */

import { html } from '../draw.js';
import { fixed } from '../load.js';
import { asOf } from '../moment.js';
import { decoded } from '../names.js';
import { addressLink, deed, listed, rpcUrl, snippet, whenLoaded } from '../parts.js';
import { nodeAt, via } from '../rpc.js';
import { sh } from '../shell.js';
import { stackTrace } from '../stack.js';
import { Stepper } from '../stepper.js';
import { rootCause } from '../trace.js';

/** The errors for an id that has expired, and for one that the node can never have given out. */
const UNKNOWN = [-32001, -32602];
/** The tree of a long execution takes seconds, and the node has its own limit for it. */
const TREE_TIMEOUT_MS = 120_000;

const expired = () => html`<section class="lesson"><h1>This failure has expired</h1>
  <p>Only the node that received a failed call keeps it, until the node restarts or needs the memory for newer failures. Repeat the call to get a new link.</p></section>`;

/** @param {string} id */
export function open(id) {
  const found = fixed(() => load(id));
  const view = () => (UNKNOWN.includes(found().error?.code) ? expired() : whenLoaded(found(), (/** @type {() => unknown} */ draw) => draw()));
  return { title: 'Failed call', view };
}

/** @param {string} id */
async function load(id) {
  const tree = await nodeAt(via.url).request('debug_callTree', [id], TREE_TIMEOUT_MS);
  const stepper = new Stepper(tree, { id }, `failure/${id}`);
  const root = Object.assign(stepper.rows[0], { stack: tree.stackTrace ?? tree.failedItems });
  const request = root.type === 'CREATE' ? { input: root.input } : root;
  const showsLine = stepper.startAtFailure();
  const constructorArguments = () => {
    const values = decoded(request)?.creates?.arguments;
    return values?.length > 0 && html`<p>The constructor got <span class="args">(${listed(values)})</span>.</p>`;
  };
  const view = () => html`<header class="subject">
      <p class="crumb">Call <span class="hex">${id}</span></p>
      <div class="titled"><h1 class="deed">${deed(request, undefined)}</h1><span class="status failed">${tree.failedItems ? 'Partly failed' : 'Failed'}</span></div>
      <p class="failure">${tree.failedItems?.message ?? rootCause(root)}</p>${stackTrace(root.stack, !showsLine)}
    </header>
    <p class="quiet">${tree.method} from ${addressLink(root.from)} at ${new Date(tree.time).toLocaleTimeString()}, with block number ${Number(tree.blockNumber)}. Nothing was mined.</p>
    ${constructorArguments()}
    <section><h2>Calls</h2>${stepper.view()}</section>
    <section><h2>In a terminal</h2>${snippet(sh`praline trace ${id} --url ${rpcUrl()}`)}</section>`;
  return () => asOf(stepper.moment, view);
}
