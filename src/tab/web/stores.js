/**
 * Keeps a member from returning to an older store, after it has moved between a tab and a native
 * node. `praline/browser/stores.rs` says why, and has the server's part.
 *
 * All records are empty files, so that several tabs can make them at once:
 *
 *     praline-CONFIG-MEMBER/outdated       the member has run natively since it used this store
 *     praline-CONFIG-MEMBER/after-ID       the store was erased after the native directory ID
 *     praline-CONFIG-directories/seen-ID   a member has used the native directory ID
 *     praline-CONFIG-directories/left-ID   and has run elsewhere since
 */

/**
 * @typedef {object} Store
 * @property {number} member
 * @property {string} name
 * @property {boolean} isNative
 * @property {string | null} directory the id of the member's present or last native directory
 * @property {boolean} hasData whether that directory has joined the cluster, and is not set aside
 *
 * @typedef {{configId: string, members: Store[]}} Stores
 */

const OUTDATED = 'outdated';
const CREATE = { create: true };

/** The error for a move that would lose data. */
export class MoveRefused extends Error {}

/** @type {(server: string | URL) => Promise<Stores>} */
export async function readStores(server) {
  const response = await fetch(new URL('stores.json', server));
  if (!response.ok) throw new Error(`the page's server answers with status ${response.status}`);
  return response.json();
}

/** @type {(stores: Stores, name: number | string, options?: {create: boolean}) => Promise<FileSystemDirectoryHandle>} */
export async function folderOf({ configId }, name, options) {
  const root = await navigator.storage.getDirectory();
  return root.getDirectoryHandle(`praline-${configId.slice(2, 18)}-${name}`, options);
}

/** @type {(folder: FileSystemDirectoryHandle) => Promise<string[]>} */
async function namesIn(folder) {
  const names = [];
  for await (const name of folder.keys()) names.push(name);
  return names;
}

/** @type {(names: string[], store: Store) => boolean} */
const isOutdated = (names, { directory }) =>
  names.includes(OUTDATED) || (directory !== null && !names.includes(`after-${directory}`));

/**
 * Refuses a native directory that its member has left. The server cannot know that if it was
 * started in another working directory meanwhile.
 * @param {Stores} stores
 */
async function checkDirectories(stores) {
  const folder = await folderOf(stores, 'directories', CREATE);
  const names = await namesIn(folder);
  const left = stores.members.find(
    ({ isNative, directory }) => isNative && names.includes(`left-${directory}`),
  );
  if (!left) return;
  throw new MoveRefused(
    `the data directory of ${left.name} is outdated, because that member has run elsewhere since. ` +
      'Stop `praline browser`, delete the directory and start again, so that the member recovers',
  );
}

/** @param {Stores} stores */
async function recordDirectories(stores) {
  const folder = await folderOf(stores, 'directories', CREATE);
  const used = stores.members
    .filter(({ isNative, hasData, directory }) => directory !== null && (isNative || hasData))
    .map(({ directory }) => `seen-${directory}`);
  const left = (await namesIn(folder))
    .filter((name) => name.startsWith('seen-') && !used.includes(name))
    .map((name) => name.replace('seen-', 'left-'));
  for (const name of [...left, ...used]) await folder.getFileHandle(name, CREATE);
}

/**
 * Records the members that have moved. This must happen before this tab talks to any member.
 * @param {Stores} stores
 * @throws {MoveRefused}
 */
export async function recordMoves(stores) {
  await checkDirectories(stores);

  const lost = [];
  const abandoned = [];
  let hasMoves = false;
  for (const store of stores.members) {
    if (store.isNative && !store.hasData) lost.push(store.name);
    const folder = await folderOf(stores, store.member).catch(() => undefined);
    if (!folder) continue;
    const names = await namesIn(folder);
    if (store.isNative && !names.includes(OUTDATED)) {
      abandoned.push(folder);
      hasMoves = true;
    } else if (!store.isNative && isOutdated(names, store)) {
      lost.push(store.name);
      hasMoves = true;
    }
  }
  if (hasMoves && 2 * lost.length >= stores.members.length) {
    throw new MoveRefused(
      `${lost.join(' and ')} would move without their data, and the other members are no majority. ` +
        'Run `praline browser` as before, in the same directory. You can change `--native` by one ' +
        'each time all members have caught up. To start over, clear this site’s data',
    );
  }

  for (const folder of abandoned) await folder.getFileHandle(OUTDATED, CREATE);
  await recordDirectories(stores);
}

/**
 * Erases a member's open files if it has run natively since it used them.
 * @param {FileSystemDirectoryHandle} folder
 * @param {{truncate(length: number): void, flush(): void}[]} files
 * @param {Store} store
 */
export async function eraseIfOutdated(folder, files, store) {
  const names = await namesIn(folder);
  if (!isOutdated(names, store)) return;
  for (const file of files) {
    file.truncate(0);
    file.flush();
  }
  for (const name of names) {
    if (name === OUTDATED || name.startsWith('after-')) await folder.removeEntry(name);
  }
  if (store.directory !== null) await folder.getFileHandle(`after-${store.directory}`, CREATE);
}
