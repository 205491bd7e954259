// A chat service that reads its rooms from a cache that is never stale. See ../README.md.
import { isUtf8 } from "node:buffer";
import { createServer } from "node:http";

import { ConditionalCheckFailedException, DynamoDB, ResourceInUseException } from "@aws-sdk/client-dynamodb";
import * as ringleader from "ringleader";

const SHOWN_MESSAGES = 20;
const TEXT_BYTES_MAX = 1000;
const TableName = "messages";

// An open cluster accepts any key. The root.env of a secured one sets all of these variables.
const { AWS_ACCESS_KEY_ID: accessKeyId = "local", AWS_SECRET_ACCESS_KEY: secretAccessKey = "local" } = process.env;
const db = new DynamoDB({
  endpoint: process.env.CHAT_DYNAMODB ?? process.env.AWS_ENDPOINT_URL ?? "http://127.0.0.1:8000",
  region: "us-east-1",
  credentials: { accessKeyId, secretAccessKey },
});
// This line turns the cache on. The rest is ordinary SDK code.
const cache = ringleader.cache(db, { coordinators: (process.env.RING_COORDINATORS ?? "127.0.0.1:7000").split(",") });

async function createTable() {
  await db.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName: "room", KeyType: "HASH" }, { AttributeName: "at", KeyType: "RANGE" }],
    AttributeDefinitions: [{ AttributeName: "room", AttributeType: "S" }, { AttributeName: "at", AttributeType: "N" }],
  }).catch((error) => {
    if (!(error instanceof ResourceInUseException)) throw error;
  });
}

/**
 * A write needs no code for the cache: the cluster invalidates every copy before it commits.
 * @type {(room: string, text: string) => Promise<unknown>}
 */
async function post(room, text) {
  for (let at = Date.now(); ; at++) { // Another message may have taken this millisecond.
    try {
      const Item = { room: { S: room }, at: { N: String(at) }, text: { S: text } };
      return await db.putItem({ TableName, Item, ConditionExpression: "attribute_not_exists(room)" });
    } catch (error) {
      if (!(error instanceof ConditionalCheckFailedException)) throw error;
    }
  }
}

/**
 * Until the room changes, this query is answered from the memory of this process.
 * @type {(room: string) => Promise<string>}
 */
async function show(room) {
  const { Items = [] } = await db.query({
    TableName,
    KeyConditionExpression: "room = :r",
    ExpressionAttributeValues: { ":r": { S: room } },
    ConsistentRead: true,
    ScanIndexForward: false,
    Limit: SHOWN_MESSAGES,
  });
  return Items.reverse().map((item) => `${item.text.S}\n`).join("");
}

/** @typedef {(request: import("node:http").IncomingMessage) => Promise<[status: number, text: string]>} Handler */

/** @type {Handler} */
async function rooms(request) {
  const room = request.url?.match(/^\/rooms\/([\w-]{1,64})(\?.*)?$/)?.[1];
  if (room === undefined) return [404, "the path must be /rooms/NAME\n"];
  if (request.method !== "POST") return [200, await show(room)];
  let body = Buffer.alloc(0);
  for await (const chunk of request) body = Buffer.concat([body, chunk]).subarray(0, TEXT_BYTES_MAX + 1);
  if (body.length === 0 || body.length > TEXT_BYTES_MAX || body.includes("\n") || !isUtf8(body)) {
    return [400, `a message is one line of 1 to ${TEXT_BYTES_MAX} bytes of UTF-8\n`];
  }
  await post(room, body.toString());
  return [200, ""];
}

/** @type {(address: string, handle: Handler) => void} */
function listen(address, handle) {
  const [host, port] = address.split(":");
  createServer((request, response) => {
    response.setHeader("Content-Type", "text/plain; charset=utf-8");
    handle(request).then(
      ([status, text]) => response.writeHead(status).end(text),
      (error) => response.writeHead(503).end(`${error}\n`));
  }).listen(Number(port), host);
}

await createTable();
listen(process.env.CHAT_METRICS ?? "127.0.0.1:9464", async () => [200, cache.prometheusText()]);
listen(process.env.CHAT_LISTEN ?? "127.0.0.1:8080", rooms);
