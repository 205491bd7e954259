// Reads a whole prefix as one state, with the pages of kv.proto's List.
const { performance } = require("../builtins.js");
const { ConditionFailedError, UnavailableError } = require("./errors.js");
const { pairsOf } = require("./values.js");

/**
 * Starts again if the state of the earlier pages is gone. The client's timeout limits those starts, and also each wait
 * for further entries, so a large prefix may take longer while it makes progress.
 * @param {import("./connection.js").Connection} connection
 * @param {{bucket: string, prefix: string}} request
 * @param {AbortSignal} [signal]
 */
async function readEntries(connection, request, signal) {
  const { timeoutMs } = connection;
  const lastStart = performance.now() + timeoutMs;
  /** @type {Map<string, Buffer>} */
  const found = new Map();
  let [deadline, pageToken, cause] = [lastStart, "", "the server is still reading them"];
  for (let leftMs = timeoutMs; leftMs > 0; leftMs = Math.ceil(deadline - performance.now())) {
    try {
      const page = await connection.call("List", { ...request, pageToken }, signal, leftMs);
      for (const [key, value] of pairsOf(page)) found.set(key, value);
      if (!page.nextPageToken) return found;
      if (page.entries) deadline = performance.now() + timeoutMs;
      pageToken = page.nextPageToken;
    } catch (error) {
      if (!pageToken || !(error instanceof ConditionFailedError)) throw error;
      found.clear();
      [deadline, pageToken, cause] = [lastStart, "", error.message];
    }
  }
  const subject = `bucket ${request.bucket}: the entries of ${JSON.stringify(request.prefix)}`;
  const advice = "Raise timeoutMs, or use page()";
  throw new UnavailableError(`${subject} were not read within ${timeoutMs} ms: ${cause}. ${advice}`);
}

module.exports = { readEntries };
