// The JavaScript driver of the conformance suite (package_drivers.py).
import { createInterface } from "node:readline";
import { connect } from "../../../../client/javascript/index.js";

/** @type {Map<number, any>} */
const objects = new Map();
/** @type {Map<number, AbortController>} */
const controllers = new Map();
/** @type {Map<number, string[]>} */
const reports = new Map();

const RENAMED = new Map([
  ["expiresAt", "expires_at"],
  ["oldValue", "old_value"],
]);

/** @param {any} error */
const kindOf = (error) => (error ? error.name.replace(/Error$/, "").replace("Abort", "Cancelled") : "current");
/** @param {string} name */
const camel = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());

/** @type {(result: any) => any} */
function plain(result) {
  if (Buffer.isBuffer(result) || typeof result === "bigint") return result.toString();
  if (result instanceof Date) return result.getTime();
  if (Array.isArray(result)) return result.map(plain);
  if (result instanceof Set) return [...result].sort();
  if (typeof result !== "object" || result === null) return result ?? null;
  if (result instanceof Map) return Object.fromEntries([...result].map(([key, value]) => [key, plain(value)]));
  return Object.fromEntries(Object.entries(result).map(([name, value]) => [RENAMED.get(name) ?? name, plain(value)]));
}

/** @type {(bucket: import("ringleader").Bucket, command: any) => Promise<number>} */
async function measure(bucket, { key, count, writes_every: every = 0, keys = 1 }) {
  const [names, began] = [Array.from({ length: keys }, (_, number) => key + number), performance.now()];
  for (let number = 1; number <= count; number++) {
    if (every && number % every === 0) await bucket.put(names[(number / every) % keys], "v");
    else await bucket.get(names[number % keys]);
  }
  return ((performance.now() - began) / count) * 1000;
}

/** @type {(bucket: import("ringleader").Bucket, command: any) => Promise<void>} */
async function putMany(bucket, { prefix, count, size }) {
  const value = "x".repeat(size);
  const puts = Array.from({ length: count }, (_, number) => bucket.put(prefix + number, value));
  for (const put of await Promise.allSettled(puts)) if (put.status === "rejected") throw put.reason;
}

/** @type {(owner: any, steps: any[][], namesBuckets: boolean) => Promise<void>} */
function commit(owner, steps, namesBuckets) {
  const transaction = owner.transaction();
  for (const [step, ...given] of steps) {
    if (namesBuckets || step === "if_held") given[0] = objects.get(given[0]);
    if (step === "if_version") given.push(BigInt(given.pop()));
    transaction[camel(step)](...given);
  }
  return transaction.commit();
}

/** @type {(command: any) => (old: unknown) => string | undefined} */
function changeOf({ append, remove, fail }) {
  return (old) => {
    if (fail) throw Object.assign(new Error("the function has failed"), { name: "FunctionError" });
    return remove ? undefined : `${old ?? ""}${append}`;
  };
}

/** @param {any} delivered The protocol's changes have no lifetime. */
function withoutLifetimes(delivered) {
  for (const change of delivered?.changes ?? []) delete change.expiresAt;
  return delivered;
}

/** @type {(command: any, signal: AbortSignal) => Record<string, () => any>} */
function callsOf(command, signal) {
  const { id, on, name, key, value, prefix, ttl: ttlMs, term: termMs, credentials } = command;
  const { after, limit, ordered, history, must_exist: mustExist } = command;
  const [target, ifVersion] = [objects.get(on), command.if_version && BigInt(command.if_version)];
  const note = (/** @type {unknown} */ error) => reports.get(id)?.push(kindOf(error));
  const held = (/** @type {import("ringleader").KeptKey} */ claim) => {
    claim.signal.addEventListener("abort", () => kindOf(claim.signal.reason) === "Lost" && note(claim.signal.reason));
    return claim;
  };
  return {
    connect: () =>
      connect({
        addresses: command.addresses,
        timeoutMs: command.timeout,
        cache: command.cache,
        name,
        certificates: command.certificates,
        credentials: credentials && { accessKeyId: credentials[0], secretAccessKey: credentials[1] },
      }),
    cancel: () => controllers.get(on)?.abort(),
    bucket: () => target.bucket(name, { ordered, history, mustExist, codec: command.codec && JSON }),
    get: () => target.get(key),
    get_and_spoil: async () => {
      (await target.get(key)).value.spoiled = true;
      return target.get(key);
    },
    page: () => target.page(prefix, { after, limit, reverse: command.reverse }),
    update: () => target.update(key, changeOf(command), { ttlMs }),
    increment_counter: () => target.incrementCounter(key, command.by, { ttlMs }),
    put: () => target.put(key, value, { ttlMs, ifAbsent: command.if_absent, ifVersion, signal }),
    put_many: () => putMany(target, command),
    delete: () => target.delete(key, { ifVersion }),
    increment: () => target.increment(key, command.by, { ttlMs }),
    touch: () => target.touch(key, ttlMs),
    batch_get: () => target.batchGet(command.keys),
    batch_write: () => target.batchWrite({ puts: command.puts, deletes: command.deletes }, { ttlMs }),
    entries: () => target.entries(prefix),
    list: async () => {
      const keys = [];
      for await (const each of target.list(prefix)) keys.push(each);
      return keys;
    },
    delete_prefix: () => target.deletePrefix(prefix),
    commit: () => commit(target, command.steps, false),
    commit_across: () => commit(target, command.steps, true),
    changes: () => target.changes(prefix, { after, limit, onStatus: note }),
    watch: () => target.watch(key, { onStatus: note }),
    watch_prefix: () => target.watchPrefix(prefix, { onStatus: note }),
    watch_lock: () => target.watchLock(name, { onStatus: note }),
    next: async () => withoutLifetimes((await target.next()).value),
    lock: async () => held(await target.lock(name, { value, termMs, waitMs: command.wait, signal })),
    keep: async () => held(await target.keep(key, value, { termMs, signal })),
    is_held: () => target.isHeld(),
    token: () => target.token,
    reports: () => reports.get(on),
    release: () => target.release(),
    close: () => target.close(),
    statistics: () => ({ ...target.cacheStatistics(), agent_pid: target.cacheStatistics().agentPid }),
    prometheus: () => target.prometheusText(),
    measure: () => measure(target, command),
  };
}

/** @param {any} command */
async function serve(command) {
  const [{ id, op }, controller] = [command, new AbortController()];
  controllers.set(id, controller);
  reports.set(id, []);
  try {
    const result = await callsOf(command, controller.signal)[op]();
    const isObject = /^(connect|bucket|lock|keep|changes|watch.*)$/.test(op);
    if (isObject) objects.set(id, result);
    console.log(JSON.stringify({ id, result: isObject ? "object" : plain(result) }));
  } catch (error) {
    const { bucket, key } = Object(error);
    console.log(JSON.stringify({ id, error: kindOf(error), message: String(error), bucket, key }));
  }
}

createInterface({ input: process.stdin }).on("line", (line) => serve(JSON.parse(line)));
