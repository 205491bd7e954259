// Calls the coordinator that served the page. After a login, every call carries a Signature Version 4.

import { explainError } from "./error_text.js";

/**
 * The answer of /console/cluster, which cluster_json.cc writes. Rates are per second.
 * @typedef {{bytes: number, reads: number, writes: number}} Usage
 * @typedef {Usage & {id: number, address: string, zone: string, version: string, alive: boolean,
 *   name: string, draining: boolean, symptom: string, freeBytes: number, replicasBehind: number,
 *   entriesBehind: number}} StorageNode
 * @typedef {Usage & {id: string, first: string, leader: number, voters: number[], learners: number[],
 *   state: "healthy" | "under-replicated" | "no quorum" | "unknown", moving: string, splitFor: string}} Partition
 * @typedef {object} Cluster
 * @property {number} version
 * @property {boolean} hasStatus Without a status, all usage is zero and `coordinators` is empty.
 * @property {{nodes: number, coordinators: number}} [tolerance] How many more may fail.
 * @property {string[]} alarms
 * @property {string[]} warnings About backups, jobs and clocks.
 * @property {{id: number, name: string, address: string, version: string, leader: boolean,
 *   alive: boolean, votes: boolean}[]} coordinators
 * @property {{from: string, to: string, ms: number, slowMs: number, fault: string}[]} roundTrips
 * @property {{name: string, version: string, alive: boolean, trouble: string, connections: number,
 *   requests: number}[]} gateways
 * @property {StorageNode[]} nodes
 * @property {Partition[]} partitions
 * @property {(Usage & {name: string, throttled: number, countedMs: number})[]} tables
 * @property {{parent: string, lower: string, upper: string, token: string, time: number, splitFor: string}[]} splits
 * @property {import("./charts.js").Traffic | null} traffic Null if the metadata leader gave none.
 * @property {number} timeMs When the browser received this answer.
 */

const CALL_TIMEOUT_MS = 30_000;
const CHECK_PAUSE_MS = 1000;
const SILENCE_MS_MAX = 2500; // With the pause and the ticks of page.js, a hung server is noticed within 5 s.
// The names of the calls that change nothing.
const READ = /(^|[./])((Get|List|Describe)\w+|Scan|Query|SearchVectors|Inspect|cluster|redis)$/;
const SILENT = `The server at ${location.host} does not answer. Check that it is running.`;
// The server refuses changes that are signed for another region of a global table. No region has a capital letter.
const REGION = "Console";
export const ACCOUNT_ARN = "arn:aws:dynamodb:us-east-1:123456789012";

/** @type {{keyId: string, secret: CryptoKey, token: string} | undefined} */
let credentials;

let reads = new AbortController();
/** By performance.now(): the last answer of any call, and the start of the check that has had none since. */
let answeredMs = 0;
/** @type {number | undefined} */
let unansweredMs;
let isChecking = false;
let serverClockAheadMs = 0;

export class ApiError extends Error {
  /** @param {string} type such as AccessDeniedException @param {string} message */
  constructor(type, message) {
    super(explainError(type, message));
    this.type = type;
    /** The user's policies forbid this call, but may allow others. */
    this.isDenial = /AccessDenied/.test(type);
    /** Repeating the call cannot help, because it is denied or the user's keys are not accepted. */
    this.isRefusal = this.isDenial || /Signature|UnrecognizedClient|ExpiredToken|MissingAuthentication/.test(type);
  }
}

/** @param {unknown} error @param {string} type */
export const hasType = (error, type) => error instanceof ApiError && error.type === type;

/** A change has had no answer, or one that leaves its outcome open. */
export class UnknownOutcome extends Error {}

/** The error of a read that abandonReads has ended. Nobody waits for it, so it is not shown. */
export class AbandonedRead extends Error {}

export function abandonReads() {
  reads.abort();
  reads = new AbortController();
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

/** @param {string} path @param {RequestInit} request @param {boolean} isRead @returns {Promise<any>} */
async function send(path, request, isRead) {
  const failure = (/** @type {string} */ cause) =>
    (isRead ? new Error(cause) : new UnknownOutcome(`${cause} A change may or may not have been made.`));
  const signal = AbortSignal.any([AbortSignal.timeout(CALL_TIMEOUT_MS), ...request.signal ? [request.signal] : []]);
  const { response, text } = await fetch(path, { ...request, signal })
    .then(async (response) => ({ response, text: await response.text() }))
    .catch(() => { throw request.signal?.aborted ? new AbandonedRead() : failure(SILENT); });
  if (request.signal?.aborted) throw new AbandonedRead();
  // A proxy answers in this way for a server that it cannot reach.
  if (!response.headers.get("content-type")?.includes("json")) {
    const detail = response.headers.get("content-type")?.includes("html") ? "" : ` ${text.trim()}`;
    throw failure(`The server at ${location.host} answers with status ${response.status}.${detail}`);
  }
  answeredMs = performance.now();
  unansweredMs = undefined;
  const answer = JSON.parse(text);
  if (response.ok) return answer;
  const error = new ApiError(String(answer.__type).replace(/.*#/, ""), answer.message ?? answer.Message ?? "");
  throw response.status >= 500 && !isRead ? failure(error.message.replace(/\.?$/, ".")) : error;
}

/** Returns whether a PartiQL statement changes something. @param {string} statement */
export const isWriteStatement = (statement) =>
  /^\s*(insert|update|delete|from)\b/i.test(statement.replace(/--[^\n]*|\/\*.*?\*\//gs, " "));

/** @param {string} service @param {string} path @param {Record<string, string>} headers */
async function post(service, path, headers = {}, body = "") {
  const call = headers["x-amz-target"] ?? path;
  const isRead = call.endsWith(".ExecuteStatement") ? !isWriteStatement(JSON.parse(body).Statement) : READ.test(call);
  const signal = isRead ? reads.signal : undefined;
  const signed = await sign(service, path, headers, body);
  return send(path, { method: "POST", headers: signed, body, signal }, isRead || !body);
}

/** @returns {Promise<boolean>} */
export async function needsLogin() {
  const askedMs = Date.now();
  const { secured, timeMs } = await send("/console/session", {}, true);
  if (Date.now() - askedMs < SILENCE_MS_MAX) serverClockAheadMs = timeMs - Date.now();
  return secured;
}

/** Returns the server's time of day, because the browser's clock may be wrong. */
export const serverTimeMs = () => Date.now() + serverClockAheadMs;

/** Asks the server for a sign of life, unless it has just given one. */
export function checkServer() {
  if (performance.now() - answeredMs < CHECK_PAUSE_MS) return;
  unansweredMs ??= performance.now();
  if (isChecking) return;
  isChecking = true;
  needsLogin().catch(() => {}).finally(() => { isChecking = false; }); // silentServer reports the failure.
}

/** Returns a sentence while the checks have no answer. */
export const silentServer = () =>
  (unansweredMs !== undefined && performance.now() - unansweredMs > SILENCE_MS_MAX ? SILENT : undefined);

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

/** Calls a method that item_calls.h or bucket_calls.h serves. @param {string} method @param {object} input */
export const itemCall = (method, input) => post("dynamodb", `/console/${method}`, {}, JSON.stringify(input));

/** Makes a request of redis_keys.h. @param {object} input */
export const readRedis = (input) => post("ringleader", "/console/redis", {}, JSON.stringify(input));

/** @param {string} api */
const operationsOf = (api) => (/** @type {string} */ operation, /** @type {object} */ input) => post("dynamodb", "/",
  { "content-type": "application/x-amz-json-1.0", "x-amz-target": `${api}.${operation}` }, JSON.stringify(input));

export const dynamodb = operationsOf("DynamoDB_20120810");
export const streams = operationsOf("DynamoDBStreams_20120810");

/** @param {string} TableName @returns {Promise<import("./tables.js").Table>} */
export const describeTable = async (TableName) => (await dynamodb("DescribeTable", { TableName })).Table;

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
