// Chromium for these tests. It resolves no name but `localhost` and the foreign site's.

import { Chromium } from '../tab/chromium.mjs';

export const FOREIGN = 'foreign.example';

/** The foreign site is on loopback, because Chromium itself keeps a public site from local ports. */
export async function launch(t, ownAddress = '127.0.0.1') {
  const rules = `MAP ${FOREIGN} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1, EXCLUDE ${ownAddress}`;
  const browser = await Chromium.launch(undefined, [
    `--host-resolver-rules=${rules}`,
    '--no-proxy-server',
  ]);
  t.after(() => browser.close());
  return browser;
}

/** Opens a page, and waits until it has loaded. */
export async function open(browser, url) {
  const tab = await browser.open(url);
  await tab.until((wanted) => location.href === wanted && document.readyState === 'complete', url);
  return tab;
}

/**
 * Sends each body over HTTP and over a socket, and reads each path. A refusal gives `null`. This
 * runs in a page, too.
 */
export async function exchange(url, bodies, paths = []) {
  const read = (target, options) =>
    fetch(target, options).then(
      (response) => (response.status === 403 ? null : response.text()),
      () => null,
    );
  const socket = new WebSocket(url.replace('http', 'ws'));
  const closed = new Promise((resolve) => socket.addEventListener('close', () => resolve(null)));
  const next = (event) =>
    Promise.race([
      closed,
      new Promise((resolve) => socket.addEventListener(event, resolve, { once: true })),
    ]);
  const isOpen = await next('open');

  const answers = { http: [], socket: [], files: [] };
  for (const path of paths) answers.files.push(await read(url + path));
  for (const body of bodies) {
    answers.http.push(await read(url, { method: 'POST', body }));
    if (isOpen) socket.send(body);
    answers.socket.push((await next('message'))?.data ?? null);
  }
  socket.close();
  return answers;
}
