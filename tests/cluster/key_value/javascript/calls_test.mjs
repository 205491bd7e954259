// Protects what the conformance suite cannot express: JavaScript's types, signals, loops and exits.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { LostError, ValidationError, connect } from "../../../../client/javascript/index.js";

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
  const index = JSON.stringify(fileURLToPath(new URL("../../../../client/javascript/index.js", import.meta.url)));
  for (const [end, code] of /** @type {[string, number][]} */ ([
    ["process.exit(7)", 7],
    ["throw new Error()", 1],
  ])) {
    const program = `require(${index}).connect().lock("exit", { termMs: 3600000 }).then(() => { ${end}; })`;
    assert.equal(spawnSync(process.execPath, ["-e", program]).status, code);
    await (await kv.lock("exit", { waitMs: 0 })).release();
  }
});
