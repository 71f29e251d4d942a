// Prints the lines of a node that are about a branch with `loggingEnabled`, without the plugin's own requests.

'use strict';

/** The most requests of a branch whose lines are awaited. A worker of a measured run never gets the lines of its node. */
const AWAITED_MAX = 1024;

/** @type {Map<string, {method: string, isOwn: boolean}[]>} The logged branches, each with the requests whose lines are still to come. */
const logged = new Map();
/** Whether the last marked line was printed. Further lines of a block have no mark. */
let isPrinting = false;

/** @type {(branch: string, isOn: boolean) => void} */
function setLogging(branch, isOn) {
  if (isOn) logged.set(branch, logged.get(branch) ?? []);
  else logged.delete(branch);
}

/** @type {(branch: string, method: string, isOwn: boolean) => void} */
function noteRequest(branch, method, isOwn) {
  const awaited = logged.get(branch);
  if (awaited && awaited.push({ method, isOwn }) > AWAITED_MAX) awaited.shift();
}

function printLine(/** @type {string} */ line) {
  if (logged.size === 0) return;
  const mark = /\[(\w+)\] /.exec(line);
  const text = mark ? line.replace(mark[0], '') : line;
  if (mark) {
    const awaited = logged.get(mark[1]);
    isPrinting = awaited !== undefined;
    if (awaited && /^[a-z\d]+_\w+$/.test(text)) {
      const request = awaited.splice(0, awaited.findIndex(({ method }) => method === text) + 1).at(-1);
      if (!request || request.isOwn) return;
    }
  }
  if (isPrinting) console.log(text);
}

module.exports = { noteRequest, printLine, setLogging };
