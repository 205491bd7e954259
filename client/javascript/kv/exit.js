// Releases the locks and kept keys at the end of the process. The event loop has ended by then, so a worker thread
// sends the requests while this one blocks.
const { workerThreads } = require("../builtins.js");
const { SERVER_NAMES, keyHeadersOf } = require("./security.js");
const { framed, headersOf } = require("./stream.js");
const { encodeRequest } = require("./wire.js");
const { announceClaims, awaitWorkersAtExit } = require("./workers.js");

// It lets a release leave one unresponsive server. The locks of an unreachable cluster end with their terms.
const WAIT_MS_MAX = 5000;
// It is a text, so that no bundler changes it. Each release is conditional, so it may be sent to several servers.
const WORKER = `
const load = process.getBuiltinModule ?? require;
const { releases, names, done } = load("node:worker_threads").workerData;
const checkServerIdentity = (_, { subjectaltname = "" }) =>
  names.some((name) => subjectaltname.split(", ").includes("DNS:" + name)) ? undefined : new Error("another role");
const sessions = new Map();
const send = (address, { certificates, headers, body }) => new Promise((resolve) => {
  const url = (certificates ? "https://" : "http://") + address;
  const key = url + (certificates ? Buffer.from(certificates.cert) : "");
  if (!sessions.has(key)) {
    sessions.set(key, load("node:http2").connect(url, { ...certificates, checkServerIdentity }).on("error", () => {}));
  }
  const take = ({ "grpc-status": code }) => code && resolve(["0", "5", "7", "9", "16"].includes(code));
  const stream = sessions.get(key).request(headers).on("response", take).on("trailers", take).on("error", () => {});
  stream.on("close", () => resolve(false)).resume().end(body);
  setTimeout(resolve, 2000, false);
});
Promise.all(releases.map(async (release) => {
  for (const address of release.addresses) if (await send(address, release).catch(() => false)) return;
})).finally(() => Atomics.notify(done, 0, Atomics.add(done, 0, 1) + 1));
`;

/** @typedef {{connection: import("./connection.js").Connection, farewell(): [string, object] | undefined}} Claim */

/** @type {Set<Claim>} */
const claims = new Set();
let announceEnd = () => {};

function releaseAll() {
  const releases = [...claims].flatMap((claim) => {
    const [method, request] = claim.farewell() ?? [];
    if (!method || !request) return [];
    const { preferred: addresses, security, keys } = claim.connection;
    const [headers, body] = [headersOf(method, keyHeadersOf(keys)), framed(encodeRequest(method, request))];
    return [{ addresses, certificates: security?.certificates(), headers, body }];
  });
  if (releases.length === 0) return;
  const done = new Int32Array(new SharedArrayBuffer(4));
  const workerData = { releases, names: SERVER_NAMES, done };
  try {
    new workerThreads.Worker(WORKER, { eval: true, workerData, execArgv: [], env: {} }).on("error", () => {}).unref();
    Atomics.wait(done, 0, 0, WAIT_MS_MAX);
  } catch {
    // This process may not start threads, so the terms end them.
  }
}

function onExit() {
  releaseAll();
  announceEnd();
}

/** @param {Claim} claim Returns a function that withdraws it. */
function releaseAtExit(claim) {
  if (claims.size === 0) {
    process.on("exit", onExit);
    announceEnd = announceClaims();
  }
  claims.add(claim);
  return () => {
    if (!claims.delete(claim) || claims.size > 0) return;
    process.off("exit", onExit);
    announceEnd();
  };
}

awaitWorkersAtExit(WAIT_MS_MAX);

module.exports = { releaseAtExit };
