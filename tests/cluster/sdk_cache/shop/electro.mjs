// Gets hits through ElectroDB, and sees each of its own writes.
import assert from "node:assert/strict";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocumentClient } from "@aws-sdk/lib-dynamodb";
import { Entity } from "electrodb";
import { cache } from "ringleader";

const client = DynamoDBDocumentClient.from(new DynamoDBClient({ endpoint: process.env.ENDPOINT }));
const handle = cache(client);
const products = new Entity(
  {
    model: { entity: "product", service: "shop", version: "1" },
    attributes: { name: { type: "string" }, price: { type: "number" } },
    indexes: { byName: { pk: { field: "id", composite: ["name"] } } },
  },
  { client, table: process.env.TABLE },
);
const key = { name: "tea" };
const reads = [() => products.get(key).go(), () => products.get([key]).go(), () => products.query.byName(key).go()];
for (const [price, read] of reads.entries()) {
  await products.put({ ...key, price }).go();
  while (handle.statistics().hits === price) assert.deepEqual([(await read()).data].flat(), [{ ...key, price }]);
}
console.log(String(handle.statistics().hits));
