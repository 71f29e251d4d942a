/**
 * Chromium as users have it: of the tabs of a window one is visible, and the browser slows down the others.
 *
 * Playwright makes all pages believe that they are visible. So this speaks the DevTools protocol itself.
 */

import { chromiumPath } from '../lib/chromium.mjs';
import { Browser, Tab } from './browser.mjs';

export class Chromium extends Browser {
  #tabs = new Map(); // by session

  command = (profile) => [chromiumPath(), '--headless', '--no-sandbox', '--no-first-run', '--remote-debugging-port=0', `--user-data-dir=${profile}`];

  heard({ method, params, sessionId }) {
    const tab = this.#tabs.get(sessionId);
    if (method === 'Runtime.exceptionThrown') tab?.problems.push(params.exceptionDetails.exception?.description ?? params.exceptionDetails.text);
    if (method === 'Runtime.consoleAPICalled') tab?.printed.push(...params.args.map(plainValue));
  }

  /** Opens a tab, which hides the others. */
  async open(url) {
    const { targetId } = await this.send('Target.createTarget', { url });
    const { sessionId } = await this.send('Target.attachToTarget', { targetId, flatten: true });
    const tab = new ChromiumTab(this, targetId, sessionId);
    this.#tabs.set(sessionId, tab);
    await tab.send('Runtime.enable');
    return tab;
  }
}

/** What a person sees of a value in the console. */
const plainValue = ({ value, preview }) => value ?? Object.fromEntries(preview?.properties.map(({ name, value }) => [name, value]) ?? []);

class ChromiumTab extends Tab {
  constructor(browser, target, sessionId) {
    super();
    Object.assign(this, { browser, target, sessionId });
  }

  send = (method, params) => this.browser.send(method, params, { sessionId: this.sessionId });

  async run(expression) {
    const { result, exceptionDetails: wrong } = await this.send('Runtime.evaluate', { expression, awaitPromise: true, returnByValue: true });
    if (wrong) throw new Error(wrong.exception?.description ?? wrong.text);
    return result.value;
  }

  show = () => this.browser.send('Target.activateTarget', { targetId: this.target });
  freeze = () => this.send('Page.setWebLifecycleState', { state: 'frozen' });
  thaw = () => this.send('Page.setWebLifecycleState', { state: 'active' });
  close = () => this.browser.send('Target.closeTarget', { targetId: this.target });
}
