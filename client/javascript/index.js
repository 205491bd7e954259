const { childProcess, readline } = require("./builtins.js");
const { cache } = require("./cache/index.js");
const { connect } = require("./kv/client.js");
const errors = require("./kv/errors.js");
const { programPath } = require("./program.js");

const ERROR_LENGTH_MAX = 8192;
const FREE_PORT = "127.0.0.1:0";

/** @param {import("./index").Options} options */
function wordsOf({ tables = [], parameters = {}, seed = {}, args = [], ...others }) {
  for (const name of Object.keys(others)) {
    throw new TypeError(`Ringleader has no option ${name}. There are tables, parameters, seed and args.`);
  }
  /** @param {Record<string, string>} values */
  const pairs = (values) => {
    if (typeof values !== "object" || Array.isArray(values)) {
      throw new TypeError('seed and parameters are objects, such as { orders: "orders.csv" }.');
    }
    return Object.entries(values).map((pair) => pair.join("="));
  };
  const lists = { tables: [tables].flat(), parameters: pairs(parameters), seed: pairs(seed) };
  if (lists.tables.some((file) => typeof file !== "string")) throw new TypeError("tables takes the paths of files.");
  const given = Object.entries(lists).filter(([, list]) => list.length > 0);
  return ["start", "--stop-with-stdin", ...given.map(([name, list]) => `--${name}=${list.join(",")}`), ...args];
}

/** @param {Record<string, string>} printed */
function addressesOf({ DynamoDB: endpoint, Redis: redisUrl = "", Console: consoleUrl, gRPC: grpcAddress }) {
  const region = process.env.AWS_REGION || "us-east-1";
  const clientConfig = { endpoint, region, credentials: { accessKeyId: "local", secretAccessKey: "local" } };
  const env = {
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_ENDPOINT_URL_DYNAMODB_STREAMS: endpoint,
    AWS_REGION: region,
    AWS_ACCESS_KEY_ID: "local",
    AWS_SECRET_ACCESS_KEY: "local",
    REDIS_URL: redisUrl,
    RING_COORDINATORS: grpcAddress,
  };
  return { endpoint, redisUrl, consoleUrl, grpcAddress, clientConfig, env };
}

/**
 * @param {string[]} words
 * @param {Record<string, string>} listeners The variables that choose its ports.
 */
async function launch(words, listeners) {
  // A variable such as RING_DATA must not direct a test to real data.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("RING_"));
  const env = { ...Object.fromEntries(inherited), ...listeners };
  const child = childProcess.spawn(programPath("ringleader"), words, { env });
  const ended = new Promise((resolve) => child.on("close", (code, signal) => resolve(signal ?? `exit code ${code}`)));
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text) => {
    errors = (errors + text).slice(-ERROR_LENGTH_MAX);
    process.stderr.write(text);
  });
  /** @type {Record<string, string>} */
  const printed = {};
  await new Promise((resolve, reject) => {
    child.on("error", reject);
    ended.then((cause) => reject(new Error(`Ringleader ended with ${cause} before it was ready:\n${errors}`)));
    readline.createInterface({ input: child.stdout }).on("line", (line) => {
      const [name, value] = line.split(/ +/);
      printed[name] = value;
      if (line === "Ringleader is ready.") resolve(undefined);
    });
  });
  // A forgotten stop() must not keep the test run alive.
  const handles = /** @type {any[]} */ ([child, child.stdin, child.stdout, child.stderr]);
  for (const handle of handles) handle.unref();
  const stop = async () => {
    if (child.kill()) for (const handle of handles) handle.ref();
    await ended;
  };
  return { printed, pid: Number(child.pid), stop };
}

/** @type {typeof import("./index").start} */
async function start(options = {}) {
  const words = wordsOf(options);
  let running = await launch(words, { RING_DYNAMODB_LISTEN: FREE_PORT });
  const addresses = addressesOf(running.printed);
  const hostOf = (/** @type {string} */ url) => url.replace(/^\w+:\/\//, "");
  const listeners = {
    RING_DYNAMODB_LISTEN: hostOf(addresses.endpoint),
    RING_REDIS_LISTEN: hostOf(addresses.redisUrl) || FREE_PORT,
    RING_LISTEN: addresses.grpcAddress,
    RING_ADMIN_LISTEN: FREE_PORT,
    RING_NODE_LISTEN: FREE_PORT,
    RING_NODE_ADMIN_LISTEN: FREE_PORT,
  };
  const reset = async () => {
    await running.stop();
    running = await launch(words, listeners);
    ringleader.pid = running.pid;
  };
  const ringleader = { ...addresses, pid: running.pid, stop: () => running.stop(), reset };
  return ringleader;
}

const { AccessDeniedError, ConditionFailedError, FenceLostError, LostError, NotFoundError } = errors;
const { PositionLostError, RingleaderError, UnavailableError, UnknownOutcomeError, ValidationError } = errors;

// An ES module can import only the names that are spelled out here.
module.exports = {
  AccessDeniedError,
  ConditionFailedError,
  FenceLostError,
  LostError,
  NotFoundError,
  PositionLostError,
  RingleaderError,
  UnavailableError,
  UnknownOutcomeError,
  ValidationError,
  cache,
  connect,
  start,
};
