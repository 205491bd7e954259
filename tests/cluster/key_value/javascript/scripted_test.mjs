// Protects the handling of answers that a healthy server seldom gives. Each test scripts its own server.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http2";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { connect } from "../../../../client/javascript/index.js";
import { framed } from "../../../../client/javascript/kv/channel.js";
import { responses } from "../../../../client/javascript/kv/schema.js";
import { decode, encode } from "../../../../client/javascript/kv/wire.js";

const [FAILED_PRECONDITION, ABORTED, OUT_OF_RANGE, UNAVAILABLE] = [9, 10, 11, 14];

/**
 * Serves each method by a generator, which yields the responses and may return a status. Resolves to a client.
 * @param {import("node:test").TestContext} context
 * @param {Record<string, (request: any) => Generator<object, number | void>>} methods
 */
async function clientOf(context, methods, timeoutMs = 120_000) {
  const server = createServer().on("stream", async (stream, headers) => {
    const method = String(headers[":path"]).replace(/.*\//, "");
    const body = await buffer(stream.on("error", () => {}).iterator({ destroyOnReturn: false }));
    const request = decode(`${method}Request`, body.subarray(5));
    const script = (methods[method] ?? empty)(request);
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    let step = script.next();
    for (; !step.done && !stream.closed; step = script.next()) {
      const message = framed(encode(responses[method], step.value));
      await new Promise((resolve) => stream.write(message, resolve));
    }
    script.return();
    const status = step.done ? (step.value ?? 0) : 0;
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": status })).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const kv = connect({ addresses: `127.0.0.1:${Object(server.address()).port}`, timeoutMs });
  context.after(() => kv.close().then(() => void server.close()));
  return kv;
}

function* empty() {
  yield {};
}

/** @param {string} key */
const pair = (key) => ({ key, value: Buffer.from(key) });

test("a server of 0.13 gives no history, and never takes an increment for a put", async (context) => {
  /** @type {any[]} */
  const commits = [];
  const kv = await clientOf(context, {
    *Commit(request) {
      commits.push([request.bucket, request.writes[0].bucket]);
      yield {};
    },
  });
  await assert.rejects(kv.bucket("b", { history: true }), /release 0\.13/);
  const bucket = await kv.bucket("b");
  await bucket.transaction().put("k", "v").commit();
  await bucket.transaction().put("k", "v").increment("n", 0).commit();
  await kv.transaction().put(bucket, "k", "v").commit();
  assert.deepEqual(commits, [
    ["b", undefined],
    [undefined, "b"],
    [undefined, "b"],
  ]);
});

test("entries passes empty pages, and starts again when its state is gone", async (context) => {
  const failures = [ABORTED, FAILED_PRECONDITION];
  const kv = await clientOf(context, {
    *List({ pageToken }) {
      if (!pageToken) yield { nextPageToken: "empty" };
      else if (pageToken === "empty") yield { entries: [pair(`a${failures.length}`)], nextPageToken: "last" };
      else if (failures.length > 0) return failures.shift();
      else yield { entries: [pair("z")] };
    },
  });
  assert.deepEqual([...(await (await kv.bucket("b")).entries()).keys()], ["a0", "z"]);
});

test("entries gives up after its timeout", async (context) => {
  /** @param {any} request */
  function* List({ prefix, pageToken }) {
    if (prefix === "lost" && pageToken) return ABORTED;
    yield { entries: prefix === "lost" ? [pair("a")] : [], nextPageToken: "more" };
  }
  const bucket = await (await clientOf(context, { List }, 2000)).bucket("b");
  await Promise.all(["lost", "empty"].map((each) => assert.rejects(bucket.entries(each), { name: "UnavailableError" })));
});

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

test("a feed continues at its last position, and delivers its batches before its error", async (context) => {
  const kv = await clientOf(context, {
    *Changes({ after }) {
      if (after === "3") return OUT_OF_RANGE;
      if (after === "2") yield* [{ position: "3" }, { renewsPosition: true }];
      else yield* [{ position: "0" }, { changes: [pair("a")], position: "1" }, { position: "2" }, {}];
      return UNAVAILABLE;
    },
  });
  const feed = (await kv.bucket("b")).changes("");
  const change = { ...pair("a"), oldValue: undefined, expired: false, expiresAt: undefined };
  assert.deepEqual((await feed.next()).value, { changes: [change], position: "1" });
  assert.deepEqual((await feed.next()).value, { changes: [], position: "3" });
  await assert.rejects(feed.next(), { name: "PositionLostError" });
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
