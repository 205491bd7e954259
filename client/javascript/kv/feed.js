// The queue of a change feed. A full queue ends the stream, and a later stream continues after the last queued batch.
// No stream is therefore paused, which would hold the window of its connection and look like an unresponsive server.
const { expiryOf } = require("./values.js");

const QUEUED_BYTES_MAX = 8 << 20;
const OBJECT_BYTES = 400; // of the objects around one change or one batch

/** @param {any} change */
const bytesOf = ({ key, value = "", oldValue = "" }) => OBJECT_BYTES + key.length + value.length + oldValue.length;

/**
 * Replaces the bytes of a field. A value that the codec cannot read throws only at its use. It stays in the history
 * after its repair, so a feed that failed there could never continue from its position.
 * @type {(format: import("./codec.js").Format, change: any, field: string) => void}
 */
function readField(format, change, field) {
  try {
    change[field] = format.read(change.key, change[field]);
  } catch (error) {
    Object.defineProperty(change, field, {
      get() {
        throw error;
      },
    });
  }
}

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
  const changeOf = ({ key, value, oldValue, expired = false, expiresAtMs }) => {
    const change = { key, value, oldValue, expired, expiresAt: expiryOf(expiresAtMs) };
    if (value) readField(format, change, "value");
    if (oldValue) readField(format, change, "oldValue");
    return change;
  };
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
