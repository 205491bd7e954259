// Protects what the conformance suite cannot express: JavaScript's types, signals, loops and exits.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import * as ringleader from "../../../../client/javascript/index.js";

const { ConditionFailedError, LostError, RingleaderError, ValidationError, connect } = ringleader;
const PACKAGE = fileURLToPath(new URL("../../../../client/javascript", import.meta.url));
const kv = connect({ timeoutMs: 120_000, cache: true });
const bucket = await kv.bucket("javascript", { ordered: true });
after(() => kv.close());

/** @param {() => Promise<any>} read Resolves to the result of its first hit. */
async function hitOf(read) {
  for (const { hits } = kv.cacheStatistics(); ;) {
    const result = await read();
    if (kv.cacheStatistics().hits > hits) return result;
  }
}

test("a program cannot change a cached value", async () => {
  await bucket.put("own/a", new Uint8Array([0, 255]));
  const reads = [
    async () => (await bucket.get("own/a"))?.value,
    async () => (await bucket.batchGet(["own/a"]))[0]?.value,
    async () => (await bucket.entries("own/")).get("own/a"),
  ];
  for (const read of reads) {
    (await hitOf(read)).fill(7);
    assert.deepEqual(await hitOf(read), Buffer.from([0, 255]));
  }
});

test("a loop of hits lets timers run", async () => {
  await hitOf(() => bucket.get("flag"));
  const timer = { hasFired: false };
  setTimeout(() => (timer.hasFired = true), 5);
  while (!timer.hasFired) assert.equal(await bucket.get("flag"), undefined);
});

test("bad input and misspelled options are refused", async () => {
  const loose = /** @type {any} */ (bucket);
  for (const call of [
    () => loose.put("k", "v", { ttl: 5 }),
    () => loose.put("k", "v", 5),
    () => loose.put("k", 5),
    () => loose.put("k", "v", { ifVersion: 5 }),
    () => loose.get(5),
    () => loose.batchGet("key"),
    () => loose.increment("k", 0.5),
    () => loose.touch("k"),
  ]) {
    await assert.rejects(call, TypeError);
  }
  for (const call of [
    () => bucket.put("k", "v", { ttlMs: 0 }),
    () => bucket.put("\ud800", "v"),
    () => bucket.put("k", Buffer.alloc(400_001)),
    () => bucket.keep("k", "v", { termMs: 1 }),
    async () => connect({ addresses: "http://localhost:7000" }),
    async () => connect({ certificates: "missing" }),
  ]) {
    await assert.rejects(call, ValidationError);
  }
  assert.equal(await bucket.get("k"), undefined);
});

test("a sum is never rounded", async () => {
  assert.equal(await bucket.increment("large", 2n ** 62n), 2n ** 62n);
  await assert.rejects(bucket.increment("large"), RangeError);
  assert.equal(await bucket.increment("large", 0n), 2n ** 62n + 1n);
});

test("a signal ends a read and a watch, and so does the end of a loop", async () => {
  const controller = new AbortController();
  const watch = bucket.watch("watched", { signal: controller.signal });
  await watch.next();
  const later = watch.next();
  controller.abort();
  await assert.rejects(later, { name: "AbortError" });
  await assert.rejects(bucket.get("flag", { signal: controller.signal }), { name: "AbortError" });
  const looped = bucket.watch("watched");
  for await (const _ of looped) break;
  assert.deepEqual([looped.isCurrent(), await looped.next()], [false, { done: true, value: undefined }]);
});

test("disposal releases, and a blocked event loop loses a lock", async () => {
  await (await kv.lock("disposed", { termMs: 3_600_000 }))[Symbol.asyncDispose]();
  const lock = await kv.lock("disposed", { termMs: 3000, waitMs: 0 });
  const aborted = once(lock.signal, "abort");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3100);
  assert.equal(lock.isHeld(), false);
  await aborted;
  assert.ok(lock.signal.reason instanceof LostError);
});

test("process.exit() and an uncaught error release", async () => {
  for (const [end, code] of /** @type {[string, number][]} */ ([
    ["process.exit(7)", 7],
    ["throw new Error()", 1],
  ])) {
    assert.equal(exitCodeOf(`ringleader.connect().lock("exit", { termMs: 3600000 }).then(() => { ${end}; })`), code);
    await (await kv.lock("exit", { waitMs: 0 })).release();
  }
});

/** @param {string} program Runs it with the package as `ringleader`, and returns its exit code. */
function exitCodeOf(program) {
  const load = `const ringleader = require(${JSON.stringify(PACKAGE)});`;
  return spawnSync(process.execPath, ["-e", `const load = ${JSON.stringify(load)}; ${load} ${program}`]).status;
}

test("the end of the main thread releases the locks and kept keys of a worker", async () => {
  const work = `(async (kv) => {
    await kv.lock("worker", { termMs: 3600000 });
    await (await kv.bucket("javascript")).keep("worker", "v", { termMs: 3600000 });
    setInterval(() => {}, 1000);
    require("worker_threads").parentPort.postMessage("holding");
  })(ringleader.connect())`;
  const worker = `new (require("worker_threads").Worker)(load + ${JSON.stringify(work)}, { eval: true })`;
  assert.equal(exitCodeOf(`${worker}.on("message", () => process.exit(7))`), 7);
  await (await kv.lock("worker", { waitMs: 0 })).release();
  assert.equal(await bucket.get("worker"), undefined);
});

test("idle streams let the process end, also where fs cannot close the agent's socket, as in Deno", async () => {
  const program = `(async (kv) => {
    const bucket = await kv.bucket("javascript");
    globalThis.watch = bucket.watch("flag");
    await watch.next();
    while (!kv.cacheStatistics().hits) await bucket.get("flag");
    await kv.lock("deno", { termMs: 3600000 });
    process.prependListener("exit", () => {
      const fs = require("fs"), { closeSync } = fs;
      fs.closeSync = () => { fs.closeSync = closeSync; throw new Error("Bad file descriptor"); };
    });
  })(ringleader.connect({ cache: true, timeoutMs: 120000 }))`;
  assert.equal(exitCodeOf(program), 0);
  await (await kv.lock("deno", { waitMs: 0 })).release();
});

test("an error of a second copy of the package is an instance of the first copy's classes", async (context) => {
  const folder = mkdtempSync(`${tmpdir()}/ringleader-`);
  context.after(() => rmSync(folder, { recursive: true }));
  cpSync(PACKAGE, folder, { recursive: true });
  const error = new (createRequire(import.meta.url)(folder).FenceLostError)("lost", "job");
  class OwnError extends ConditionFailedError {}
  const types = [ConditionFailedError, RingleaderError, LostError, OwnError];
  const classesOf = (/** @type {unknown} */ value) => types.filter((type) => value instanceof type);
  assert.deepEqual(classesOf(error), [ConditionFailedError, RingleaderError]);
  assert.deepEqual(classesOf(new OwnError()), [ConditionFailedError, RingleaderError, OwnError]);
  assert.deepEqual([null, "text", new Error()].flatMap(classesOf), []);
});

test("every state of a prefix is in the order of its keys", async () => {
  const keys = ["sorted/a", "sorted/b", "sorted/\uffff", "sorted/\u{10000}"];
  for (const each of [bucket, await kv.bucket("javascript", { codec: JSON })]) {
    await bucket.batchWrite({ puts: { [keys[1]]: "1", [keys[3]]: "1" }, deletes: [keys[0], keys[2]] });
    const watch = each.watchPrefix("sorted/");
    await watch.next();
    await bucket.transaction().put(keys[0], "1").put(keys[2], "1").commit();
    assert.deepEqual([...(await watch.next()).value.values.keys()], keys);
    watch.close();
  }
});
