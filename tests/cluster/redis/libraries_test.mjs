// JavaScript libraries with their default settings. libraries_test.py runs this file.
import assert from "node:assert/strict";
import { test } from "node:test";
import KeyvRedis from "@keyv/redis";
import { RedisStore } from "connect-redis";
import Redis from "ioredis";
import Keyv from "keyv";
import limiters from "rate-limiter-flexible";
import { createClient } from "redis";
import Redlock from "redlock";

const url = `redis://127.0.0.1:${process.env.REDIS_PORT}`;

function ioredis(context) {
  const client = new Redis(url);
  context.after(() => client.disconnect());
  return client;
}

test("ioredis", async (context) => {
  const client = ioredis(context);
  client.defineCommand("double", { numberOfKeys: 1, lua: "return 2 * redis.call('get', KEYS[1])" });
  const replies = await client.multi().set("io", 4, "EX", 600).incr("io").double("io").exec();
  assert.deepEqual(replies, [[null, "OK"], [null, 5], [null, 10]]);
  assert.equal(await client.double("io"), 10);
});

test("connect-redis with node-redis", async (context) => {
  const client = await createClient({ url }).connect();
  context.after(() => client.destroy());
  const store = new RedisStore({ client });
  await store.set("one", { cookie: {}, user: "ada" });
  await store.touch("one", { cookie: {} });
  assert.equal((await store.get("one")).user, "ada");
  assert.equal(await store.length(), 1);
  await store.destroy("one");
  assert.equal(await store.get("one"), null);
});

test("keyv", async (context) => {
  const cache = new Keyv(new KeyvRedis(url), { namespace: "keyv-test" });
  context.after(() => cache.disconnect());
  await cache.set("page", { size: 3 }, 600000);
  assert.deepEqual(await cache.get(["page", "none"]), [{ size: 3 }, undefined]);
  await cache.clear();
  assert.equal(await cache.has("page"), false);
});

test("rate-limiter-flexible", async (context) => {
  const limiter = new limiters.RateLimiterRedis({ storeClient: ioredis(context), points: 5, duration: 600 });
  const outcomes = await Promise.allSettled(Array.from({ length: 12 }, () => limiter.consume("ada")));
  assert.equal(outcomes.filter((outcome) => outcome.status === "fulfilled").length, 5);
  assert.equal((await limiter.get("ada")).consumedPoints, 12);
});

test("redlock", async (context) => {
  const [first, second] = [new Redlock([ioredis(context)]), new Redlock([ioredis(context)])];
  const lock = await first.lock("resource", 600000);
  await assert.rejects(second.lock("resource", 600000), { name: "LockError" });
  await (await lock.extend(600000)).unlock();
  await (await second.lock("resource", 600000)).unlock();
});
