// The queue of a change feed. A full queue ends the stream, and a later stream continues after the last queued batch.
// No stream is therefore paused, which would hold the window of its connection and look like an unresponsive server.
const { expiryOf } = require("./values.js");

const QUEUED_BYTES_MAX = 8 << 20;
const OBJECT_BYTES = 400; // of the objects around one change or one batch

/** @param {any} change */
const bytesOf = ({ key, value = "", oldValue = "" }) => OBJECT_BYTES + key.length + value.length + oldValue.length;

/**
 * @param {{after?: string}} request Each message moves its position.
 * @param {import("./codec.js").Format} format
 * @returns {import("./watch.js").Folder}
 */
function changeBatches(request, format) {
  /** @type {{changes: any[], position?: string, bytes: number}[]} */
  const queue = [];
  let [queuedBytes, isFull] = [0, false];
  /** @type {(change: any) => import("./index").Change<any>} */
  const changeOf = ({ key, value, oldValue, expired = false, expiresAtMs }) => ({
    key,
    value: value && format.read(key, value),
    oldValue: oldValue && format.read(key, oldValue),
    expired,
    expiresAt: expiryOf(expiresAtMs),
  });
  return {
    apply({ changes = [], position = request.after, renewsPosition }) {
      request.after = position;
      if (changes.length === 0 && !renewsPosition) return true;
      let bytes = OBJECT_BYTES + position.length;
      for (const change of changes) bytes += bytesOf(change);
      queue.push({ changes, position, bytes });
      isFull = (queuedBytes += bytes) >= QUEUED_BYTES_MAX;
      return true;
    },
    take() {
      const batch = queue.shift();
      if (!batch) return undefined;
      queuedBytes -= batch.bytes;
      isFull &&= queuedBytes > QUEUED_BYTES_MAX / 2;
      return { value: { changes: batch.changes.map(changeOf), position: batch.position } };
    },
    isFull: () => isFull,
  };
}

module.exports = { changeBatches };
