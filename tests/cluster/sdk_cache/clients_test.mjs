// Protects the rule that a cached client returns what a plain one does. It uses the SDK of the working directory.
import assert from "node:assert/strict";
import { Agent } from "node:http";
import { createRequire } from "node:module";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { inspect } from "node:util";
import { cache } from "../../../client/javascript/index.js";

const load = createRequire(`${process.cwd()}/`);
const { DynamoDB } = load("@aws-sdk/client-dynamodb");
const { DynamoDBDocument, GetCommand, NumberValue, paginateQuery } = load("@aws-sdk/lib-dynamodb");
const { convertToAttr } = load("@aws-sdk/util-dynamodb");

const TableName = "things";
const Key = { p: "a", s: "a" };
const VALUES = [
  1, true, "1", Buffer.from("1"), new Uint8Array([0, 255]), 1.5, 10n ** 37n, NumberValue.from("2"), 0, false, null,
  "", "é\n😀", new Set([1]), new Set(["1"]), new Set([Buffer.from("1")]), [1], ["1"], [], {}, { a: [{ b: 1 }] },
];
const newClient = () => new DynamoDB({ endpoint: process.env.AWS_ENDPOINT_URL });
const writer = DynamoDBDocument.from(newClient());
let seed = Number(process.env.SEED);

/** @param {any[]} choices */
function draw(choices) {
  seed = (seed * 48271) % 0x7fffffff;
  return choices[seed % choices.length];
}

/** @param {any} value */
function ruin(value) {
  if (typeof value !== "object" || value === null) return;
  if (value instanceof Set) {
    value.forEach(ruin);
    value.clear();
  }
  for (const name of Object.keys(value)) {
    ruin(value[name]);
    value[name] = 7;
  }
}

/** @param {Promise<any>} sent Returns a description of the result with all its types, and then ruins the result. */
async function outcome(sent) {
  const result = await sent.catch(({ name, message, $metadata }) => ({ name, message, $metadata }));
  const describe = (/** @type {unknown} */ value) => inspect(value, { depth: null, breakLength: Infinity });
  const Responses = result.Responses?.things.map(describe).sort();
  const described = describe({ ...result, Responses, $metadata: result.$metadata?.httpStatusCode });
  ruin(result);
  return described;
}

/**
 * @param {import("node:test").TestContext} context
 * @param {any} client
 */
function open(context, client = DynamoDBDocument.from(newClient()), options = {}) {
  const handle = cache(client, options);
  context.after(() => handle.close());
  const awaitHit = async (read = () => client.get({ TableName, Key })) => {
    const deadline = Date.now() + 120_000;
    for (const { hits } = handle.statistics(); handle.statistics().hits === hits; await setTimeout(5)) {
      assert(Date.now() < deadline, inspect(handle.statistics()));
      await read();
    }
  };
  return { client, handle, awaitHit };
}

/** @param {(value: any) => any} encode */
function drawReads(encode) {
  const key = () => ({ p: encode(draw(["a", "b"])), s: encode(draw(["a", "b", "c", "a", "b", 1])) });
  const shared = draw([{}, { ConsistentRead: true }, { ProjectionExpression: "v, s" }]);
  const single = { TableName, ...shared, ...draw([{}, { ReturnConsumedCapacity: "INDEXES" }]) };
  const page = draw([{}, { Limit: 2 }, { ScanIndexForward: false }, { IndexName: "local" }, { Select: "COUNT" }]);
  const query = { ...single, ...page, KeyConditionExpression: "p = :p", FilterExpression: "v <> :v" };
  return [
    ["get", { ...single, Key: key() }],
    ["batchGet", { RequestItems: { things: { Keys: [key(), key()], ...shared } } }],
    ["query", { ...query, ExpressionAttributeValues: { ":p": encode("a"), ":v": encode(draw(VALUES)) } }],
  ];
}

const CLIENTS = {
  client: newClient,
  "document client": () => DynamoDBDocument.from(newClient()),
  "wrapping document client": () => DynamoDBDocument.from(newClient(), { unmarshallOptions: { wrapNumbers: true } }),
};
for (const [kind, make] of Object.entries(CLIENTS)) {
  test(`random calls of a ${kind}`, async (context) => {
    const { client, handle } = open(context, make());
    const plain = make();
    const encode = kind === "client" ? convertToAttr : (/** @type {any} */ value) => value;
    /** @type {(target: any, name: string, request: object) => Promise<any>} */
    const call = (target, name, request) => (target[name] ?? target[`${name}Item`]).call(target, request);
    const reads = Array.from({ length: 12 }, () => drawReads(encode)).flat();
    for (let step = 0; step < 150 || handle.statistics().hits < 200; step++) {
      assert(step < 5000, inspect(handle.statistics()));
      const key = { p: encode(draw(["a", "b"])), s: encode(draw(["a", "b", "c"])) };
      const Item = { ...key, v: encode(draw(VALUES)), all: encode(VALUES), l: encode(String(seed)) };
      if (step % 20 === 0) await call(draw([client, plain]), "delete", { TableName, Key: key });
      else if (step % 4 === 0) await call(draw([client, plain]), "put", { TableName, Item });
      const [name, request] = draw(reads);
      const expected = await outcome(call(plain, name, request));
      const repeat = async () => assert.equal(await outcome(call(client, name, request)), expected);
      for (let round = 0; round < 3; round++) await Promise.all([repeat(), repeat()]);
    }
  });
}

test("paginators with similar values have their own results", async (context) => {
  const { client, awaitHit } = open(context);
  for (const [number, v] of VALUES.entries()) await writer.put({ TableName, Item: { p: "js", s: `${number}`, v } });
  const query = { TableName, KeyConditionExpression: "p = :p", FilterExpression: "v = :v" };
  for (const [number, value] of VALUES.entries()) {
    await awaitHit(async () => {
      const input = { ...query, ExpressionAttributeValues: { ":p": "js", ":v": value } };
      const found = [];
      for await (const page of paginateQuery({ client, pageSize: 15 }, input)) found.push(...page.Items);
      assert.deepEqual(found.map((item) => item.s), [`${number}`]);
    });
  }
});

test("middleware sees every read unless the user opts out", async (context) => {
  const { client, awaitHit } = open(context);
  let seen = 0;
  /** @type {(next: Function) => Function} */
  const count = (next) => (/** @type {unknown} */ words) => ++seen && next(words);
  await awaitHit();
  const command = new GetCommand({ TableName, Key });
  command.middlewareStack.add(count, { name: "count", override: true });
  await client.send(command);
  assert.equal(seen, 1);
  client.middlewareStack.addRelativeTo(count, { relation: "before", toMiddleware: "DocumentMarshall" });
  for (let round = 0; round < 5; round++) await client.get({ TableName, Key });
  assert.equal(seen, 6);
  const skipping = open(context, undefined, { skipMiddleware: true });
  skipping.client.middlewareStack.add(count);
  await skipping.awaitHit();
});

test("callbacks, abort signals and changed marshalling options apply to kept results", async (context) => {
  const { client, awaitHit } = open(context);
  await writer.put({ TableName, Item: { ...Key, v: 1 } });
  await awaitHit(async () => assert.equal(await new Promise((done) => client.get({ TableName, Key }, done)), null));
  await assert.rejects(client.get({ TableName, Key }, { abortSignal: AbortSignal.abort() }), { name: "AbortError" });
  client.config.translateConfig = { unmarshallOptions: { wrapNumbers: true } };
  assert((await client.get({ TableName, Key })).Item.v instanceof NumberValue);
});

test("an input that changes during the call does not leave a result under its old key", async (context) => {
  const { client, awaitHit } = open(context);
  await writer.put({ TableName, Item: Key });
  await awaitHit();
  const input = { TableName, Key: { ...Key, s: "absent" } };
  const sent = client.get(input);
  input.Key.s = Key.s;
  await sent;
  assert.equal((await client.get({ TableName, Key: { ...Key, s: "absent" } })).Item, undefined);
});

test("a document client that is made later has hits", async (context) => {
  const { client, awaitHit } = open(context, newClient());
  const documents = DynamoDBDocument.from(client);
  await awaitHit(() => documents.get({ TableName, Key }));
});

test("a command that has got another input leaves no result under a wrong key", async (context) => {
  const { client, awaitHit } = open(context);
  await writer.put({ TableName, Item: Key });
  await awaitHit();
  const absent = () => ({ TableName, Key: { ...Key, s: "reused" } });
  const command = new GetCommand({ TableName, Key });
  command.input = absent();
  await client.send(command);
  assert.equal((await client.get(absent())).Item, undefined);
});

test("an input that changes and changes back leaves no result under a wrong key", async (context) => {
  const { client, awaitHit } = open(context);
  await writer.put({ TableName, Item: Key });
  await awaitHit();
  for (let turns = 0; turns < 60; turns++) {
    const s = `absent-${turns}`;
    const input = { TableName, Key: { ...Key, s } };
    const sent = client.get(input);
    input.Key.s = Key.s;
    for (let turn = 0; turn < turns; turn++) await undefined;
    input.Key.s = s;
    await sent;
    assert.equal((await client.get({ TableName, Key: { ...Key, s } })).Item, undefined);
  }
});

test("a middleware that changes results does so once for each call", async (context) => {
  const { client, awaitHit } = open(context);
  await writer.put({ TableName, Item: { ...Key, v: 1 } });
  let added = 0;
  client.middlewareStack.add((/** @type {Function} */ next) => async (/** @type {unknown} */ words) => {
    const result = await next(words);
    result.output.Item.v += ++added;
    return result;
  });
  await awaitHit(async () => assert.equal((await client.get({ TableName, Key })).Item.v, 1 + added));
});

test("a read sees a write that its middleware has waited for", async (context) => {
  const { client, awaitHit } = open(context);
  let flush = async () => {};
  client.middlewareStack.add((/** @type {Function} */ next) => async (/** @type {unknown} */ words) => {
    await flush();
    return next(words);
  });
  await awaitHit();
  // The item is first a hit, and then written too often to have a ticket.
  for (let v = 10; v < 40; v++) {
    flush = () => writer.put({ TableName, Item: { ...Key, v } });
    assert.equal((await client.get({ TableName, Key })).Item.v, v);
  }
  flush = () => setTimeout(1);
  await awaitHit();
  const controller = new AbortController();
  flush = async () => controller.abort();
  await assert.rejects(client.get({ TableName, Key }, { abortSignal: controller.signal }), { name: "AbortError" });
});

test("a middleware after the serializer sees the marshalled input", async (context) => {
  const { client, awaitHit } = open(context);
  const seen = new Set();
  /** @type {(next: Function) => Function} */
  const note = (next) => (/** @type {any} */ words) => seen.add(JSON.stringify(words.input.Key.p)) && next(words);
  client.middlewareStack.add(note, { step: "build" });
  await awaitHit();
  assert.deepEqual([...seen], ['{"S":"a"}']);
});

test("a client that shares the configuration of a cached one gets its own answers", async (context) => {
  const { client, awaitHit } = open(context);
  await awaitHit();
  const { requestHandler } = client.config;
  const other = new DynamoDB({ requestHandler, endpoint: process.env.OTHER_ENDPOINT });
  const { client: documents } = open(context, DynamoDBDocument.from(other), { agent: "absent" });
  await assert.rejects(documents.get({ TableName, Key }), { name: "ResourceNotFoundException" });
});

test("a handler that is installed later still asks for linearizable reads", async (context) => {
  const { client, awaitHit } = open(context);
  await awaitHit();
  const { requestHandler: plain } = newClient().config;
  /** @type {unknown[]} */
  const labels = [];
  /** @type {(request: any, options: any) => unknown} */
  const handle = (request, options) => labels.push(request.headers["x-ringleader-cluster"]) && plain.handle(request, options);
  client.config.requestHandler = { handle };
  await client.get({ TableName, Key });
  assert.deepEqual(labels, ["?"]);
});

test("an endpoint provider or an HTTP agent that chooses the cluster is obeyed", async (context) => {
  const endpoint = String(process.env.AWS_ENDPOINT_URL);
  let url = new URL(endpoint);
  /** @type {any} */
  const httpAgent = new Agent();
  const connect = httpAgent.createConnection;
  httpAgent.createConnection = (/** @type {object} */ options) => connect({ ...options, port: url.port });
  await open(context).awaitHit();
  for (const own of [{ endpointProvider: () => ({ url }) }, { requestHandler: { httpAgent } }]) {
    const { client, handle } = open(context, DynamoDBDocument.from(new DynamoDB({ endpoint, ...own })));
    url = new URL(endpoint);
    for (let round = 0; round < 3; round++) await client.get({ TableName, Key });
    url = new URL(String(process.env.OTHER_ENDPOINT));
    await assert.rejects(client.get({ TableName, Key }), { name: "ResourceNotFoundException" });
    assert.deepEqual(handle.statistics().reasons, { unknown_route: 4 });
  }
});

test("a new client with the endpoint of the environment has a hit at once", async (context) => {
  for (const deadline = Date.now() + 120_000; ; await setTimeout(5)) {
    const { client, handle } = open(context, DynamoDBDocument.from(new DynamoDB({})));
    await client.get({ TableName, Key });
    if (handle.statistics().hits) break;
    assert(Date.now() < deadline, inspect(handle.statistics()));
  }
});

test("bad arguments are named", () => {
  assert.throws(() => cache(/** @type {any} */ ({})), /DynamoDB client/);
  assert.throws(() => cache(writer, /** @type {any} */ ({ bytes: 1 })), /no option bytes/);
  assert.throws(() => cache(writer, { bytesMax: 64 }), /1 MiB/);
  assert.throws(() => cache(writer, { coordinators: "http://127.0.0.1:8000" }), /host:port/);
});
