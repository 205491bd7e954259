// Changes a value by a function, with the steps of kv.proto's Update.
const { BYTES } = require("./codec.js");
const { ConditionFailedError } = require("./errors.js");
const { entryOf } = require("./values.js");

const RUNS_MAX = 100;
const TURN_MS = 1000; // A ticket's turn ends by itself after this time.

/**
 * @param {import("./connection.js").Connection} connection
 * @param {{bucket: string, key: string, ttlMs?: number}} subject
 * @param {import("./codec.js").Format} format
 * @param {import("./index").Entry | undefined} current It has the key's bytes.
 * @param {(old: any) => unknown} change
 * @param {AbortSignal} [signal]
 * @returns {Promise<any>}
 */
async function runUpdate(connection, subject, format, current, change, signal) {
  const { bucket, key } = subject;
  /** @type {Buffer | undefined} It is set while this caller has the turn and has sent no result. */
  let unused;
  try {
    for (let runs = 0; runs < RUNS_MAX; runs++) {
      const result = await change(current && format.read(key, current.value));
      const value = result === undefined ? undefined : format.write(result);
      const written = value ? { value } : { remove: true };
      const step = { ...subject, ...written, ifVersion: current?.version, ticket: unused };
      signal?.throwIfAborted();
      unused = undefined;
      const response = await connection.call("Update", step, signal);
      if (response.applied) return format === BYTES ? value : result;
      [current, unused] = [entryOf(response.current ?? {}), response.ticket];
    }
    const cause = `the key ${key} has changed during each of ${RUNS_MAX} runs of the function`;
    throw new ConditionFailedError(`bucket ${bucket}: ${cause}; make it take less than a second`, { bucket, key });
  } finally {
    // The caller needs the error that has ended the update, and not one of this call.
    const request = { bucket, key, giveUp: true, ticket: unused };
    if (unused) await connection.call("Update", request, undefined, TURN_MS).catch(() => {});
  }
}

module.exports = { runUpdate };
