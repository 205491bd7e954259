// Protects the exactly-once rule on a stream of calls: which statuses are definite, and when the timeout runs.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http2";
import { test } from "node:test";
import { connect } from "../../../../client/javascript/index.js";
import { framed } from "../../../../client/javascript/kv/stream.js";
import { decode, encode } from "../../../../client/javascript/kv/wire.js";

const [INVALID_ARGUMENT, RESOURCE_EXHAUSTED] = [3, 8];

/** The server's end of one stream. */
class Served {
  /** @type {any[]} The requests of its puts. */
  puts = [];

  /** @param {import("node:http2").ServerHttp2Stream} stream */
  constructor(stream) {
    this.stream = stream.on("error", () => {});
  }

  /** @param {object} response */
  write(response) {
    if (!this.stream.headersSent) this.stream.respond({ ":status": 200 }, { waitForTrailers: true });
    this.stream.write(framed(encode("CallsResponse", response)));
  }

  answerAll() {
    this.write({ results: this.puts.map((_, index) => ({ index })), started: this.puts.length });
  }

  /** @param {number} status */
  end(status) {
    if (!this.stream.headersSent) return this.stream.respond({ "grpc-status": status }, { endStream: true });
    this.stream.on("wantTrailers", () => this.stream.sendTrailers({ "grpc-status": status })).end();
  }
}

/**
 * Resolves to a bucket whose server runs `serve` after each message with calls.
 * @param {import("node:test").TestContext} context
 * @param {(served: Served, streamNumber: number) => void} serve
 */
async function bucketOf(context, serve, timeoutMs = 120_000) {
  let streams = 0;
  const server = createServer().on("stream", (stream, headers) => {
    const served = new Served(stream);
    if (!String(headers[":path"]).endsWith("/Exchange")) {
      served.write({});
      return served.end(0);
    }
    const number = streams++;
    let input = Buffer.alloc(0);
    stream.on("data", (/** @type {Buffer} */ part) => {
      input = Buffer.concat([input, part]);
      for (let end; input.length >= 5 && input.length >= (end = 5 + input.readUInt32BE(1));) {
        const { calls = [] } = decode("CallsRequest", input.subarray(5, end));
        input = input.subarray(end);
        for (const { request } of calls) served.puts.push(decode("PutRequest", request));
        if (calls.length > 0 && !stream.writableEnded) serve(served, number);
      }
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const kv = connect({ addresses: `127.0.0.1:${Object(server.address()).port}`, timeoutMs });
  context.after(() => kv.close().then(() => void server.close()));
  for (;;) {
    const bucket = await kv.bucket("b").catch(() => undefined); // A busy machine may miss a short timeout.
    if (bucket) return bucket;
  }
}

test("the status of a stream answers its calls only before its first message", async (context) => {
  const bucket = await bucketOf(context, (served, number) => {
    if (number === 1) served.write({ started: 1 });
    if (number < 2) served.end(INVALID_ARGUMENT);
    else served.answerAll();
  });
  await assert.rejects(bucket.put("k", "v"), { name: "ValidationError" });
  await bucket.put("k", "v");
});

test("a proxy's 413 is definite only for a stream's only call, in its first attempt", async (context) => {
  const bucket = await bucketOf(context, (served) => served.stream.respond({ ":status": 413 }, { endStream: true }));
  await assert.rejects(bucket.put("k", "v"), { name: "ValidationError", message: /proxy/ });
  const controller = new AbortController();
  const puts = [bucket.put("a", "v"), bucket.put("b", "v", { signal: controller.signal })];
  setImmediate(() => controller.abort()); // The calls are sent first, and the second attempt is then alone.
  await Promise.all(puts.map((put) => assert.rejects(put, { name: "UnknownOutcomeError" })));
});

test("a call that waits for the window is never sent after its abort, and has no unknown outcome", async (context) => {
  /** @type {string[]} */
  let keys = [];
  const controller = new AbortController();
  const bucket = await bucketOf(context, (served) => {
    controller.abort();
    served.answerAll();
    keys = served.puts.map(({ key }) => key);
  });
  const filling = bucket.put("filling", Buffer.alloc(40_000));
  await assert.rejects(bucket.put("waiting", "v", { signal: controller.signal }), { name: "AbortError" });
  await filling;
  await bucket.put("later", "v");
  assert.deepEqual(keys, ["filling", "later"]);
});

test("a write that a server has seen is not sent after its timeout, however long it has waited", async (context) => {
  // The client repeats "seen" behind "filling", whose start the server reports only after the timeout.
  /** @type {string[]} */
  let keys = [];
  const serve = (/** @type {Served} */ served) => {
    keys = served.puts.map(({ key }) => key);
    if (keys.length > 2) return served.answerAll();
    if (keys.length < 2) return;
    served.write({ results: [{ index: 0, code: RESOURCE_EXHAUSTED }], started: 0 });
    setTimeout(() => served.stream.destroyed || served.write({ started: 1 }), 700);
    setTimeout(() => served.stream.destroyed || served.write({ started: 2 }), 1400);
  };
  const bucket = await bucketOf(context, serve, 1000);
  const [seen, filling] = [bucket.put("seen", "v"), bucket.put("filling", Buffer.alloc(40_000))];
  filling.catch(() => {});
  await assert.rejects(seen, { name: /UnknownOutcomeError|UnavailableError/ });
  assert.ok(keys.lastIndexOf("seen") <= 0, `the server has got ${keys}`);
});

test("a program that blocks while it starts a burst does not use up the timeouts", async (context) => {
  const put = (await bucketOf(context, (served) => served.answerAll(), 500)).put("k", "v");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
  // A busy machine may answer too late, but the put must have been sent.
  await put.catch((error) => assert.equal(error.name, "UnknownOutcomeError"));
});
