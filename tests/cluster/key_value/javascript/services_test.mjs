// Protects JavaScript's own side of codecs, updates, lifetimes, transactions and client names.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, test } from "node:test";
import { ConditionFailedError, FenceLostError, connect } from "../../../../client/javascript/index.js";

const kv = connect({ timeoutMs: 120_000, cache: true, name: 'shop "a"' });
const bytes = await kv.bucket("services", { history: true });
const json = await kv.bucket("services", { codec: JSON });
after(() => kv.close());

/** @param {() => Promise<any>} read Resolves to the result of its first hit. */
async function hitOf(read, client = kv) {
  for (const { hits } = client.cacheStatistics(); ; ) {
    const result = await read();
    if (client.cacheStatistics().hits > hits) return result;
  }
}

test("a codec applies to every call, and to values that are false", async () => {
  await json.batchWrite({ puts: { "all/a": null, "all/b": 0 } });
  await json.transaction().put("all/c", false).commit();
  await kv.transaction().put(json, "all/d", "").put(bytes, "all/e", "[1]").commit();
  const kept = await json.keep("all/f", { up: true });
  const wanted = Object.entries({ a: null, b: 0, c: false, d: "", e: [1], f: { up: true } });
  const values = new Map(wanted.map(([key, value]) => [`all/${key}`, value]));
  const mapOf = (/** @type {any[]} */ found) => new Map(found.map(({ key, value }) => [key, value]));
  assert.deepEqual(await json.entries("all/"), values);
  assert.deepEqual(mapOf((await json.page("all/")).entries), values);
  assert.deepEqual((await json.batchGet(values.keys())).map(Object).map(({ value }) => value), [...values.values()]);
  const [watch, prefix, feed] = [json.watch("all/a"), json.watchPrefix("all/"), json.changes("all/")];
  assert.equal((await watch.next()).value.value, null);
  assert.deepEqual((await prefix.next()).value.values, values);
  const changes = [];
  while (mapOf(changes).size < values.size) changes.push(...(await feed.next()).value.changes);
  assert.deepEqual(mapOf(changes), values);
  await kept.release();
  values.delete("all/f");
  assert.deepEqual((await prefix.next()).value.values, values);
  for (const each of [watch, prefix, feed]) each.close();
  assert.equal(await json.update("all/b", (old) => (old === 0 ? null : "wrong")), null);
  assert.equal(`${(await bytes.get("all/b"))?.value}`, "null");
  await assert.rejects(json.put("all/a", undefined), TypeError);
});

test("a program cannot change a cached object or its lifetime", async () => {
  await json.put("own/a", { list: [1] }, { ttlMs: 3_600_000 });
  const first = await hitOf(() => json.get("own/a"));
  const wanted = structuredClone(first);
  assert.ok(Math.abs(first.expiresAt.getTime() - Date.now() - 3_600_000) < 600_000);
  first.value.list.push(2);
  first.expiresAt.setTime(0);
  (await hitOf(() => json.entries("own/"))).get("own/a").list.push(3);
  assert.deepEqual(await hitOf(() => json.get("own/a")), wanted);
  assert.deepEqual((await hitOf(() => json.entries("own/"))).get("own/a"), { list: [1] });
  assert.equal(`${(await hitOf(() => bytes.get("own/a"))).value}`, '{"list":[1]}');
  for await (const state of json.watch("own/a")) return assert.deepEqual(state, wanted);
});

test("an unreadable value names its key", async () => {
  await bytes.batchWrite({ puts: { "bad/text": "{", "bad/utf8": Buffer.from([34, 255, 34]) } });
  for (const read of [
    () => json.get("bad/text"),
    () => json.batchGet(["missing", "bad/text"]),
    () => json.entries("bad/"),
    () => json.page("bad/"),
    () => json.update("bad/text", () => 1),
    () => json.watch("bad/text").next(),
    () => json.watchPrefix("bad/t").next(),
  ]) {
    await assert.rejects(read, { name: "ValidationError", message: /"bad\/text"/ });
  }
  await assert.rejects(json.get("bad/utf8"), { name: "ValidationError", message: /"bad\/utf8"/ });
});

test("an unreadable value costs a feed no other change", async () => {
  await bytes.put("damaged/k", "{");
  const feed = json.changes("damaged/");
  const [damaged] = (await feed.next()).value.changes;
  await json.put("damaged/k", [1]);
  const [repaired] = (await feed.next()).value.changes;
  feed.close();
  assert.deepEqual([damaged.key, damaged.oldValue, repaired.value], ["damaged/k", undefined, [1]]);
  for (const read of [() => damaged.value, () => repaired.oldValue]) {
    assert.throws(read, { name: "ValidationError", message: /"damaged\/k"/ });
  }
});

test("a wait that its signal ends takes no batch", async () => {
  const feed = json.changes("waited/");
  await assert.rejects(feed.next({ signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
  await json.put("waited/k", 1);
  assert.equal((await feed.next()).value.changes[0].value, 1);
  feed.close();
});

test("concurrent updates with async functions each apply once", async () => {
  const add = () => json.update("sum", async (old = 0) => (await json.get("other"), old + 1));
  const sums = await Promise.all(Array.from({ length: 20 }, add));
  assert.deepEqual(new Set(sums), new Set(Array.from({ length: 20 }, (_, index) => index + 1)));
  assert.deepEqual(await bytes.update("sum", (old) => `${old}0`), Buffer.from("200"));
  assert.equal(await json.update("sum", () => undefined), undefined);
  assert.equal(await json.get("sum"), undefined);
});

test("a lost fence is a failed condition that names its lock", async () => {
  const lock = await kv.lock("fence");
  await lock.release();
  const error = await kv.transaction().ifHeld(lock).put(bytes, "fenced", "v").commit().catch(Object);
  assert.ok(error instanceof FenceLostError && error instanceof ConditionFailedError);
  assert.deepEqual([error.lock, error.key, await bytes.get("fenced")], ["fence", undefined, undefined]);
});

test("bad input of the new calls is refused", async () => {
  const [loose, client] = /** @type {any[]} */ ([bytes, kv]);
  for (const call of [
    () => client.bucket("services", { codec: {} }),
    () => loose.update("k", "value"),
    () => loose.update("k", () => null),
    () => loose.page("", { start: "k" }),
    async () => loose.changes("", { after: Buffer.from("position") }),
    async () => client.transaction().put("k", "v"),
    async () => connect().transaction().delete(bytes, "k"),
    async () => bytes.transaction().increment("k", 0.5),
  ]) {
    await assert.rejects(call, TypeError);
  }
  for (const limit of [0, 1.5, 2 ** 32 + 1]) await assert.rejects(bytes.page("", { limit }), /limit must be/);
});

test("a name selects its own agent, and labels the reads of each bucket", async () => {
  const other = connect({ timeoutMs: 120_000, cache: true, name: 'shop "b"' });
  const bucket = await other.bucket("services");
  await Promise.all([hitOf(() => bytes.get("flag")), hitOf(() => bucket.get("flag"), other)]);
  for (let reads = 0; reads < 50; reads++) await bucket.get("flag");
  const { agentPid, hits, misses, bypassed } = other.cacheStatistics();
  assert.notEqual(agentPid, kv.cacheStatistics().agentPid);
  const series = String.raw`ringleader_client_bucket_reads_total{service="shop \"b\"",bucket="services",result=`;
  assert.ok(other.prometheusText().endsWith(`${series}"hit"} ${hits}\n${series}"miss"} ${misses + bypassed}\n`));
  await other.close();
});

test("a lock has the name of RINGLEADER_CLIENT_NAME", async () => {
  process.env.RINGLEADER_CLIENT_NAME = "billing@web7";
  const named = connect({ timeoutMs: 120_000 });
  delete process.env.RINGLEADER_CLIENT_NAME;
  await named.lock("named");
  assert.match(String(execFileSync(`${process.env.RINGLEADER_BIN}/ringctl`, ["locks", "list"])), /billing@web7/);
  await named.close();
});
