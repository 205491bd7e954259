// Protects the end of an update's turn, the bound of a feed and a failed release, which no real server shows.
// Each test scripts its own server.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http2";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { connect } from "../../../../client/javascript/index.js";
import { framed } from "../../../../client/javascript/kv/stream.js";
import { responses } from "../../../../client/javascript/kv/schema.js";
import { decode, encode } from "../../../../client/javascript/kv/wire.js";

/**
 * Serves each method but Exchange by a generator, which yields the responses or throws a status. Resolves to a client.
 * @param {import("node:test").TestContext} context
 * @param {Record<string, (request: any) => Generator<object, void>>} methods
 */
async function clientOf(context, methods) {
  const server = createServer().on("stream", async (stream, headers) => {
    const method = String(headers[":path"]).replace(/.*\//, "");
    if (method === "Exchange") return stream.on("error", () => {}).respond({ ":status": 404 }, { endStream: true });
    const body = await buffer(stream.on("error", () => {}).iterator({ destroyOnReturn: false }));
    const request = decode(`${method}Request`, body.subarray(5));
    const script = (methods[method] ?? empty)(request);
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    let status = 0;
    try {
      for (const response of script) {
        if (stream.closed) return;
        await new Promise((resolve) => stream.write(framed(encode(responses[method], response)), resolve));
      }
    } catch (error) {
      status = Object(error).status ?? 2;
    }
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": status })).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const kv = connect({ addresses: `127.0.0.1:${Object(server.address()).port}`, timeoutMs: 120_000 });
  context.after(() => kv.close().then(() => void server.close()));
  return kv;
}

function* empty() {
  yield {};
}

test("an update returns its turn when its function throws, and after 100 runs", async (context) => {
  /** @type {any[]} */
  const steps = [];
  const kv = await clientOf(context, {
    *Update(request) {
      const version = steps.push(request);
      yield { current: { found: true, value: Buffer.from("old"), version }, ticket: Buffer.from(`t${version}`) };
    },
  });
  const bucket = await kv.bucket("b");
  const failing = bucket.update("k", async (old) => (old ? Promise.reject(new URIError()) : "new"));
  await assert.rejects(failing, URIError);
  assert.deepEqual([steps.length, steps[1].giveUp, `${steps.splice(0)[1].ticket}`], [2, true, "t1"]);
  await assert.rejects(
    bucket.update("k", () => "new"),
    { name: "ConditionFailedError", key: "k", message: /100 runs/ },
  );
  assert.deepEqual([steps[99].ifVersion, `${steps[99].ticket}`, steps[100].giveUp], [99n, "t99", true]);
  assert.equal(new Set(steps.map(({ call }) => call.id)).size, 101);
});

test("a feed that is not read stops its stream, stalls no call and loses nothing", async (context) => {
  const [value, streams] = [Buffer.alloc(100_000), new EventEmitter()];
  let sent = 0;
  const kv = await clientOf(context, {
    *Changes({ after }) {
      try {
        for (let number = Number(after || 0) + 1; number <= 2000; sent = number++) {
          yield { changes: [{ key: `${number}`, value }], position: `${number}` };
        }
      } finally {
        streams.emit("end");
      }
    },
    *Get() {
      yield { found: true, value };
    },
  });
  const bucket = await kv.bucket("b");
  /** @type {unknown[]} */
  const reports = [];
  const feed = bucket.changes("", { onStatus: (error) => reports.push(error) });
  await once(streams, "end");
  assert.ok(sent < 300, `the server has sent ${sent} changes of 100 KB`);
  assert.deepEqual((await bucket.get("k"))?.value, value);
  for (let number = 1; number <= 900; number++) assert.equal((await feed.next()).value.changes[0].key, `${number}`);
  assert.deepEqual(reports, []);
});

test("a failed release is a warning", async (context) => {
  const kv = await clientOf(context, {
    *Delete() {
      yield {};
      throw Object.assign(new Error(), { status: 13 });
    },
  });
  const kept = await (await kv.bucket("b")).keep("k", "v", { termMs: 3_600_000 });
  const warned = once(process, "warning");
  await kept[Symbol.asyncDispose]();
  assert.match((await warned)[0].message, /the kept key "k" of b may not have been released/);
});
