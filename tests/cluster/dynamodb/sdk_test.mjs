// Scenarios for the AWS SDK for JavaScript and for ElectroDB: `node sdk_test.mjs SCENARIO`, with ENDPOINT set.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import {
  ConditionalCheckFailedException, DynamoDB, paginateListTables, waitUntilTableExists, waitUntilTableNotExists,
} from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument, paginateQuery, paginateScan } from "@aws-sdk/lib-dynamodb";
import { Entity } from "electrodb";

assert.ok(process.env.ENDPOINT, "without ENDPOINT the SDK would call AWS");
const client = new DynamoDB({ endpoint: process.env.ENDPOINT, maxAttempts: 10 });
const documents = DynamoDBDocument.from(client);
const waiter = { client, minDelay: 1, maxDelay: 2, maxWaitTime: 120 };
const keySchema = (hash, range) => [{ AttributeName: hash, KeyType: "HASH" }, { AttributeName: range, KeyType: "RANGE" }];

async function createTable() {
  const TableName = `js-${randomUUID()}`;
  await client.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: ["pk", "sk", "gpk", "gsk"].map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
    KeySchema: keySchema("pk", "sk"),
    GlobalSecondaryIndexes: [{ IndexName: "gsi", KeySchema: keySchema("gpk", "gsk"), Projection: { ProjectionType: "ALL" } }],
  });
  await waitUntilTableExists(waiter, { TableName });
  return TableName;
}

async function collect(pages, member = "Items") {
  const all = [];
  for await (const page of pages) all.push(page[member]);
  return all;
}

const scenarios = {
  async documents() {
    const TableName = await createTable();
    const Key = { pk: "ada", sk: "profile" };
    const Item = {
      ...Key, text: "é\n\"😀", number: -1.5, big: 2n ** 100n, bytes: new Uint8Array([0, 255]), flag: false, nothing: null,
      list: [1, "", { deep: [] }], names: new Set(["a", "b"]), numbers: new Set([1, 2]),
    };
    await documents.put({ TableName, Item });
    assert.deepEqual((await documents.get({ TableName, Key })).Item, Item);
    const update = (ReturnValues) => documents.update({
      TableName, Key, ReturnValues, UpdateExpression: "ADD #n :one",
      ExpressionAttributeNames: { "#n": "number" }, ExpressionAttributeValues: { ":one": 1 },
    });
    assert.deepEqual((await update("UPDATED_OLD")).Attributes, { number: -1.5 });
    assert.deepEqual((await update("UPDATED_NEW")).Attributes, { number: 0.5 });
    assert.deepEqual((await update("ALL_OLD")).Attributes, { ...Item, number: 0.5 });
    assert.deepEqual((await update("ALL_NEW")).Attributes, { ...Item, number: 2.5 });
    assert.equal((await update("NONE")).Attributes, undefined);
    await assert.rejects(
      documents.put({
        TableName, Item, ConditionExpression: "attribute_not_exists(pk)", ReturnValuesOnConditionCheckFailure: "ALL_OLD",
      }),
      (error) => error instanceof ConditionalCheckFailedException && error.Item.number.N === "3.5");
    await client.deleteTable({ TableName });
    await waitUntilTableNotExists(waiter, { TableName });
    await assert.rejects(documents.get({ TableName, Key }), { name: "ResourceNotFoundException" });
  },

  async paginators() {
    const tables = [await createTable(), await createTable()];
    const [TableName] = tables;
    const items = Array.from({ length: 25 }, (_, n) => ({ pk: "p", sk: `${100 + n}`, text: "x".repeat(100_000) }));
    const written = await documents.batchWrite({ RequestItems: { [TableName]: items.map((Item) => ({ PutRequest: { Item } })) } });
    assert.deepEqual(written.UnprocessedItems, {});
    const query = { TableName, KeyConditionExpression: "pk = :p", ExpressionAttributeValues: { ":p": "p" } };
    const pages = await collect(paginateQuery({ client: documents }, query));
    assert.deepEqual(pages.map((page) => page.length), [11, 11, 3], "a page ends after 1 MB");
    assert.deepEqual(pages.flat(), items);
    assert.deepEqual((await collect(paginateScan({ client: documents, pageSize: 4 }, { TableName }))).flat(), items);
    const names = (await collect(paginateListTables({ client, pageSize: 1 }, {}), "TableNames")).flat();
    assert.deepEqual(names.filter((name) => tables.includes(name)), tables.sort());
  },

  async mapper() {
    const tasks = new Entity({
      model: { service: "tracker", entity: "task", version: "1" },
      attributes: { project: { type: "string" }, id: { type: "string" }, owner: { type: "string" }, points: { type: "number" } },
      indexes: {
        byProject: { pk: { field: "pk", composite: ["project"] }, sk: { field: "sk", composite: ["id"] } },
        byOwner: { index: "gsi", pk: { field: "gpk", composite: ["owner"] }, sk: { field: "gsk", composite: ["id"] } },
      },
    }, { client: documents, table: await createTable() });
    const task = (id, owner, points) => ({ project: "ring", id, owner, points });
    await tasks.create(task("1", "ada", 1)).go();
    await assert.rejects(tasks.create(task("1", "bob", 1)).go(), /conditional request failed/);
    await tasks.put([task("2", "bob", 2), task("3", "ada", 3)]).go();
    await tasks.patch({ project: "ring", id: "2" }).set({ owner: "ada" }).add({ points: 5 }).go();
    await tasks.remove({ project: "ring", id: "3" }).go();
    const large = await tasks.query.byProject({ project: "ring" }).where(({ points }, { gt }) => gt(points, 1)).go();
    assert.deepEqual(large.data, [task("2", "ada", 7)]);
    // A global index is eventually consistent.
    for (let attempt = 0; ; ++attempt) {
      const { data } = await tasks.query.byOwner({ owner: "ada" }).go({ pages: "all" });
      if (data.map(({ id }) => id).join() === "1,2" || attempt === 600) {
        return assert.deepEqual(data, [task("1", "ada", 1), task("2", "ada", 7)]);
      }
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  },

  // Writes until standard input ends. The SDK's retries have to hide every failure of a node.
  async failover(TableName) {
    let isStopping = false;
    process.stdin.on("end", () => { isStopping = true; }).resume();
    const written = [];
    await Promise.all(["a", "b", "c", "d"].map(async (name) => {
      for (let number = 0; number === 0 || !isStopping; ++number) {
        const Item = { pk: "javascript", sk: `${name}-${number}`, text: randomUUID() };
        await documents.put({ TableName, Item });
        written.push(Item);
      }
    }));
    const stored = await collect(paginateQuery({ client: documents }, {
      TableName, ConsistentRead: true, KeyConditionExpression: "pk = :p", ExpressionAttributeValues: { ":p": "javascript" },
    }));
    assert.deepEqual(stored.flat(), written.sort((a, b) => (a.sk < b.sk ? -1 : 1)));
  },
};

await scenarios[process.argv[2]](...process.argv.slice(3));
