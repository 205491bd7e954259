// Calls the coordinator that served the page. After a login, every call carries a Signature Version 4.

/**
 * The answer of /console/cluster, which cluster_json.cc writes. Rates are per second.
 * @typedef {{bytes: number, reads: number, writes: number}} Usage
 * @typedef {Usage & {id: number, address: string, zone: string, version: string, alive: boolean,
 *   name: string, draining: boolean, symptom: string, freeBytes: number, replicasBehind: number,
 *   entriesBehind: number}} StorageNode
 * @typedef {Usage & {id: string, first: string, leader: number, voters: number[], learners: number[],
 *   state: "healthy" | "under-replicated" | "no quorum" | "unknown", moving: string}} Partition
 * @typedef {object} Cluster
 * @property {number} version
 * @property {boolean} hasStatus Without a status, all usage is zero and `coordinators` is empty.
 * @property {string[]} alarms
 * @property {string[]} warnings About backups, jobs and clocks.
 * @property {{id: number, name: string, address: string, version: string, leader: boolean,
 *   alive: boolean}[]} coordinators
 * @property {{from: string, to: string, ms: number, slowMs: number, fault: string}[]} roundTrips
 * @property {{name: string, version: string, alive: boolean, trouble: string, connections: number,
 *   requests: number}[]} gateways
 * @property {StorageNode[]} nodes
 * @property {Partition[]} partitions
 * @property {(Usage & {name: string, throttled: number, countedMs: number})[]} tables
 * @property {{parent: string, lower: string, upper: string, token: string, time: number}[]} splits
 * @property {import("./charts.js").Traffic | null} traffic Null if the metadata leader gave none.
 * @property {number} timeMs When the browser received this answer.
 */

const CALL_TIMEOUT_MS = 30_000;
// The server refuses changes that are signed for another region of a global table. No region has a capital letter.
const REGION = "Console";
export const ACCOUNT_ARN = "arn:aws:dynamodb:us-east-1:123456789012";

/** @type {{keyId: string, secret: CryptoKey, token: string} | undefined} */
let credentials;

export class ApiError extends Error {
  /** @param {string} type @param {string} message */
  constructor(type, message) {
    super(`${type}: ${message}`);
    this.type = type;
    /** Repeating the call cannot help, and each attempt would add a refusal to the audit trail. */
    this.isRefusal = /AccessDenied|Signature|UnrecognizedClient|ExpiredToken|MissingAuthentication/.test(type);
  }
}

const encode = (/** @type {string} */ text) => new TextEncoder().encode(text);
const hex = (/** @type {ArrayBuffer} */ bytes) =>
  Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
const sha256 = async (/** @type {string} */ text) => hex(await crypto.subtle.digest("SHA-256", encode(text)));
// Scripts can sign with such a key but cannot read it.
const hmacKey = (/** @type {BufferSource} */ bytes) =>
  crypto.subtle.importKey("raw", bytes, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);

/**
 * Returns `headers`, whose names are in lower case, together with those of the signature.
 * @param {string} service @param {string} path @param {Record<string, string>} headers @param {string} body
 */
async function sign(service, path, headers, body) {
  if (!credentials) return headers;
  const { keyId, secret, token } = credentials;
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const sent = { ...headers, "x-amz-date": date, ...(token ? { "x-amz-security-token": token } : {}) };
  const signed = Object.entries({ ...sent, host: location.host }).sort(([a], [b]) => (a < b ? -1 : 1));
  const names = signed.map(([name]) => name).join(";");
  const request = ["POST", path, "", ...signed.map((header) => header.join(":")), "", names, await sha256(body)];
  const scope = [date.slice(0, 8), REGION, service, "aws4_request"];
  let key = secret;
  for (const part of scope) key = await hmacKey(await crypto.subtle.sign("HMAC", key, encode(part)));
  const text = ["AWS4-HMAC-SHA256", date, scope.join("/"), await sha256(request.join("\n"))].join("\n");
  const signature = hex(await crypto.subtle.sign("HMAC", key, encode(text)));
  const credential = [keyId, ...scope].join("/");
  return {
    ...sent,
    authorization: `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=${names}, Signature=${signature}`,
  };
}

/** @param {string} path @param {RequestInit} request @returns {Promise<any>} */
async function send(path, request) {
  const response = await fetch(path, { ...request, signal: AbortSignal.timeout(CALL_TIMEOUT_MS) }).catch(() => {
    throw new Error(`The server at ${location.host} does not answer, so a change may or may not have been made. ` +
      "Check that it is running.");
  });
  if (!response.headers.get("content-type")?.includes("json")) {
    throw new ApiError(`HTTP ${response.status}`, await response.text());
  }
  const answer = await response.json();
  if (response.ok) return answer;
  throw new ApiError(String(answer.__type).replace(/.*#/, ""), answer.message ?? answer.Message ?? "");
}

/** @param {string} service @param {string} path @param {Record<string, string>} headers */
const post = async (service, path, headers = {}, body = "") =>
  send(path, { method: "POST", headers: await sign(service, path, headers, body), body });

/** @returns {Promise<boolean>} */
export const needsLogin = async () => (await send("/console/session", {})).secured;

/**
 * Keeps the keys if the coordinator accepts them, and returns the caller's ARN.
 * @param {string} keyId @param {string} secret @param {string} token @returns {Promise<string>}
 */
export async function signIn(keyId, secret, token) {
  if (/[^!-~]/.test(keyId + token)) throw new Error("The key ID or the token has a character that no key has.");
  credentials = { keyId, secret: await hmacKey(encode(`AWS4${secret}`)), token };
  try {
    return (await post("ringleader", "/console/session")).caller;
  } catch (error) {
    credentials = undefined;
    throw error;
  }
}

/** @returns {Promise<Cluster>} */
export const describeCluster = async () => ({ ...await post("ringleader", "/console/cluster"), timeMs: Date.now() });

/**
 * Calls a method that job_calls.h serves. The signature names the service of the method's action.
 * @param {string} method @param {object} input
 */
export const jobCall = (method, input = {}) =>
  post(method === "ListBackups" ? "dynamodb" : "ringleader", `/console/${method}`, {}, JSON.stringify(input));

/** Calls a method that trigger_calls.h serves. @param {string} method @param {object} input */
export const triggerCall = (method, input = {}) => post("lambda", `/console/${method}`, {}, JSON.stringify(input));

/** @returns {Promise<import("./regions.js").Regions>} */
export const listRegions = () => post("ringleader", "/console/ListRegions");

/** @param {object} input @returns {Promise<import("./activity.js").Inspection>} */
export const inspect = (input) => post("ringleader", "/console/Inspect", {}, JSON.stringify(input));

/** @returns {Promise<import("./clients.js").Clients>} */
export const listCacheClients = () => post("ringleader", "/console/ListCacheClients");

/** Makes a request of redis_keys.h. @param {object} input */
export const readRedis = (input) => post("ringleader", "/console/redis", {}, JSON.stringify(input));

/** @param {string} api */
const operationsOf = (api) => (/** @type {string} */ operation, /** @type {object} */ input) => post("dynamodb", "/",
  { "content-type": "application/x-amz-json-1.0", "x-amz-target": `${api}.${operation}` }, JSON.stringify(input));

export const dynamodb = operationsOf("DynamoDB_20120810");
export const streams = operationsOf("DynamoDBStreams_20120810");

export async function listTables() {
  /** @type {string[]} */
  const names = [];
  let start;
  do {
    const page = await dynamodb("ListTables", { ExclusiveStartTableName: start });
    names.push(...page.TableNames);
    start = page.LastEvaluatedTableName;
  } while (start);
  return names;
}
