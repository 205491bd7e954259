// JavaScript clients in cluster mode. cluster_mode_test.py runs this file.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import Redis from "ioredis";
import { createCluster } from "redis";

const port = Number(process.env.REDIS_PORT);

test("ioredis", async (context) => {
  // The default of one second for the list of slots would make the test depend on the machine's speed.
  const options = { scaleReads: "all", slotsRefreshTimeout: 60_000 };
  const [client, listener] = [0, 1].map(() => new Redis.Cluster([{ host: "127.0.0.1", port }], options));
  context.after(() => [client, listener].forEach((each) => each.disconnect()));
  assert.deepEqual(await client.multi().set("{io}a", 1).incr("{io}b").exec(), [[null, "OK"], [null, 1]]);
  assert.deepEqual(await client.mget("{io}a", "{io}b"), ["1", "1"]);
  await listener.subscribe("news");
  const [received] = await Promise.all([once(listener, "message"), client.publish("news", "hello")]);
  assert.deepEqual(received, ["news", "hello"]);
});

for (const RESP of [2, 3]) {
  test(`node-redis with RESP${RESP}`, async (context) => {
    const client = createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${port}` }], useReplicas: true, RESP });
    await client.connect();
    context.after(() => client.destroy());
    const key = `node:${RESP}`;
    assert.deepEqual(await client.multi().hSet(key, "a", 1).hExpire(key, ["a", "b"], 600).exec(), [1, [1, -2]]);
    let deliver;
    const received = new Promise((resolve) => (deliver = resolve));
    await client.sSubscribe(key, (message) => deliver(message));
    await client.sPublish(key, "hello");
    assert.equal(await received, "hello");
  });
}
