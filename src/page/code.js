/** Shows the source files of a contract, the project's own first, and its bytecode. */

import { html, redraw } from './draw.js';
import { printable } from './format.js';
import { listing } from './listing.js';
import { isLibrary, wanted } from './source.js';

/** @typedef {{ path: string, text: string }} Source */

/**
 * Returns the view of the code at an address. The file that is open at first is its own, or that to which a stack trace led.
 *
 * @param {string} address
 * @returns {(sources: Source[], code: string) => unknown}
 */
export function codeOf(address) {
  /** @type {Map<string, boolean>} by path; only open files are drawn */
  const opened = new Map();

  /** @type {(source: Source, isFirst: boolean) => unknown} */
  function file({ path, text }, isFirst) {
    const led = /** @type {{ file?: string, line?: number, shown?: number }} */ (wanted.address === address ? wanted : {});
    const isWanted = led.file === path;
    if (isWanted && led.shown !== led.line) {
      requestAnimationFrame(() => document.querySelector('details .here')?.scrollIntoView({ block: 'center' }));
      led.shown = led.line;
      opened.set(path, true);
    }
    const isOpen = opened.get(path) ?? (isFirst && !led.file);
    /** @param {{ target: HTMLDetailsElement }} event */
    const toggle = ({ target }) => {
      opened.set(path, target.open);
      redraw();
    };
    const cut = path.lastIndexOf('/') + 1;
    return html`<details class="file" ?open=${isOpen} @toggle=${toggle}>
      <summary>${printable(path.slice(cut))} <small>${printable(path.slice(0, cut))}</small></summary>
      ${isOpen && listing(text, (line) => isWanted && line === led.line && { kind: 'here' }, path)}
    </details>`;
  }

  return (sources, code) => {
    /** @param {boolean} foreign */
    const files = (foreign) => sources.filter(({ path }) => isLibrary(path) === foreign).map((source) => file(source, source === sources[0]));
    const libraries = files(true);
    return html`<section>${files(false)}<details class="file"><summary>Bytecode</summary><pre class="console">${code}</pre></details></section>
      ${libraries.length > 0 && html`<section><h2>Libraries</h2>${libraries}</section>`}`;
  };
}
