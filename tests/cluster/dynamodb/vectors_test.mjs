// Vector search through the AWS SDK for JavaScript: `node vectors_test.mjs SCENARIO`, with ENDPOINT set.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { DynamoDB, waitUntilTableExists } from "dynamodb-model";  // the current @aws-sdk/client-dynamodb

/** @typedef {Record<string, any>} Json */

assert.ok(process.env.ENDPOINT, "without ENDPOINT the SDK would call AWS");
const client = new DynamoDB({ endpoint: process.env.ENDPOINT, maxAttempts: 30 });
const TableName = `vectors-${randomUUID()}`;
const TYPES = { id: "S", shop: "S", kind: "S", price: "N" };

/** @type {(values: (number | string)[]) => {N: string}[]} */
const numbers = (values) => values.map((value) => ({ N: String(value) }));
/** @type {(id: string, vector: (number | string)[], more?: Json) => Json} */
const item = (id, vector, more = {}) => ({ id: { S: id }, v: { L: numbers(vector) }, ...more });
/** @type {(name: string, more?: Json) => any} */
const index = (IndexName, more = {}) => ({
  IndexName, VectorAttribute: { AttributeName: "v" }, Dimensions: 2, DistanceFunction: "EUCLIDEAN",
  Projection: { ProjectionType: "ALL" }, ...more,
});
/** @type {(...names: string[]) => Json} */
const schema = (...names) => ({
  SearchSchema: names.map((name) => ({ AttributeName: name, SearchSchemaElementType: name === "shop" ? "HASH" : "INLINE_FILTER" })),
});
/** @type {(name: string, vector: number[], more?: Json) => Promise<Json>} */
const search = (IndexName, vector, more = {}) =>
  client.searchVectors({ TableName, IndexName, SearchVector: numbers(vector), TopK: 10, ...more });
/** @type {(answer: Json) => [string, number][]} */
const scores = (answer) => answer.SearchResults.map((/** @type {Json} */ match) => [match.Item.id.S, match.Score]);
/** @type {(call: Promise<unknown>, message: string | RegExp, name?: string) => Promise<void>} */
const refused = (call, message, name = "ValidationException") => assert.rejects(call, { name, message });
/** @type {() => Promise<Json>} */
const describe = async () => (await client.describeTable({ TableName })).Table ?? {};

/** Returns the members of a search with this condition, whose placeholders are named after their values.
 * @param {string} condition
 * @returns {Json} */
function where(condition) {
  const values = [...condition.matchAll(/:(\w+)/g)].map(([name, text]) => [name, /^\d/.test(text) ? { N: text } : { S: text }]);
  return { SearchConditionExpression: condition, ExpressionAttributeValues: Object.fromEntries(values) };
}

/** @param {any[]} VectorIndexes
 * @param {Json} more */
async function create(VectorIndexes, more = {}) {
  const used = Object.entries(TYPES).filter(([name]) => name === "id" || JSON.stringify(VectorIndexes).includes(`"${name}"`));
  await client.createTable({
    TableName, VectorIndexes, BillingMode: "PAY_PER_REQUEST", KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    AttributeDefinitions: used.map(([AttributeName, type]) => ({ AttributeName, AttributeType: /** @type {any} */ (type) })),
    ...more,
  });
  await waitUntilTableExists({ client, minDelay: 1, maxDelay: 2, maxWaitTime: 120 }, { TableName });
}

/** @param {() => Promise<void>} check */
async function eventually(check) {
  for (const deadline = Date.now() + 120_000; ; await sleep(50)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/** @type {Record<string, () => Promise<void>>} */
const scenarios = {
  // The best matches are all in one partition, which is first asked for only a share of them.
  async collection() {
    await create([index("near")], {
      KeySchema: [{ AttributeName: "id", KeyType: "HASH" }, { AttributeName: "n", KeyType: "RANGE" }],
      AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }, { AttributeName: "n", AttributeType: "N" }],
    });
    for (let n = 0; n < 60; ++n) {
      await client.putItem({ TableName, Item: item(n < 30 ? "one" : `other-${n}`, [n, 0], { n: { N: String(n) } }) });
    }
    for (const TopK of [1, 10, 30, 50]) {
      assert.deepEqual(scores(await search("near", [0, 0], { TopK })).map(([, score]) => score), [...Array(TopK).keys()]);
    }
  },

  async scores() {
    const indexes = [
      index("near"),
      index("angle", { DistanceFunction: "COSINE", Projection: { ProjectionType: "KEYS_ONLY" } }),
      index("product", { DistanceFunction: "DOT_PRODUCT", Projection: { ProjectionType: "INCLUDE", NonKeyAttributes: ["a"] } }),
    ];
    await create(indexes);
    for (const [place, { IndexArn, IndexSizeBytes, ItemCount, ...rest }] of (await describe()).VectorIndexes.entries()) {
      assert.deepEqual([rest, IndexSizeBytes, ItemCount], [{ ...indexes[place], IndexStatus: "ACTIVE" }, 0, 0]);
      assert.ok(IndexArn.endsWith(`${TableName}/index/${rest.IndexName}`));
    }
    assert.deepEqual(scores(await search("near", [1, 0])), []);
    const [id, a, b] = [{ S: "long" }, { S: "a" }, { S: "b" }];
    const long = item("long", ["10.00000000000000000001", 0], { a, b });
    for (const Item of [long, item("zero", [0, 0]), item("back", [-2, 0]), { id: { S: "none" } }]) await client.putItem({ TableName, Item });
    assert.deepEqual(scores(await search("near", [1, 0])), [["zero", 1], ["back", 3], ["long", 9]]);
    assert.deepEqual(scores(await search("angle", [1, 0])), [["long", 0], ["zero", 1], ["back", 2]]);
    assert.deepEqual(scores(await search("product", [1, 0], { TopK: 2 })), [["long", 10], ["zero", 0]]);
    const best = async (/** @type {string} */ name, more = {}) => (await search(name, [10, 0], more)).SearchResults[0].Item;
    assert.deepEqual([await best("near"), await best("angle"), await best("product")], [{ id, a, b }, { id }, { id, a }]);
    assert.deepEqual(await best("product", { ProjectionExpression: "v, a, b" }), { a, v: { L: numbers([10, 0]) } });
    assert.deepEqual((await client.getItem({ TableName, Key: { id } })).Item, long);

    await client.deleteItem({ TableName, Key: { id } });
    await client.updateItem({ TableName, Key: { id: { S: "zero" } }, UpdateExpression: "REMOVE v" });
    await client.executeStatement({ Statement: `UPDATE "${TableName}" SET v[1] = 4 WHERE id = 'back'` });
    assert.deepEqual(scores(await search("near", [1, 0])), [["back", 5]]);
    await client.putItem({ TableName, Item: item("huge", ["3.4028235e38", "1e-130"]) });
    assert.deepEqual(scores(await search("product", [2 ** 127, 1]))[0], ["huge", Math.fround(3.4028235e38) * 2 ** 127]);
  },

  async conditions() {
    await create([index("shops", schema("shop", "kind", "price")), index("all", schema("kind", "price"))]);
    assert.deepEqual((await describe()).VectorIndexes[0].SearchSchema, schema("shop", "kind", "price").SearchSchema);
    const items = [0, 1, 2, 3, 4, 5].map((n) =>
      item(String(n), [n, 0], { shop: { S: "ab"[n % 2] }, kind: { S: "xyz"[n % 3] }, price: { N: `${n}.0` } }));
    items.push(item("6", [6, 0], { shop: { S: "a" } }), item("7", [7, 0], { kind: { S: "x" } }));
    await client.transactWriteItems({ TransactItems: items.map((Item) => ({ Put: { TableName, Item } })) });
    for (const [name, condition, expected] of [
      ["shops", "shop = :a", "0246"], ["shops", "kind = :x AND :b = shop", "3"], ["shops", "shop = :c", ""],
      ["shops", "shop = :a AND (price < :1 OR kind IN (:y))", "04"], ["all", "kind = :x", "037"], ["all", "price = :5", "5"],
      ["all", "price BETWEEN :2 AND :4 AND NOT kind = :x", "24"],
    ]) {
      await eventually(async () =>
        assert.equal(scores(await search(name, [0, 0], { ...where(condition), TopK: 4 })).map(([id]) => id).join(""), expected));
    }
    const equality = "must use = on the HASH attribute, not inside OR or NOT; HASH attribute: shop";
    for (const [condition, message] of Object.entries({
      "shop = :a OR kind = :x": equality, "NOT shop = :a": equality, "kind = :x": equality,
      "shop = :a AND shop = :b": "must name the HASH attribute only once: shop",
      "shop = :a AND id = :x": "must not contain any attributes that is not in SearchSchema. Invalid attribute: id",
      "shop = :1": "has a value of the wrong type; attribute: shop, attribute type: S, value type: N",
    })) await refused(search("shops", [0, 0], where(condition)), `SearchConditionExpression ${message}`);
    for (const condition of ["shop < :a", "shop <> :a", "shop = :a AND kind BETWEEN :x AND :x"]) {
      await refused(search("shops", [0, 0], where(condition)), /^Invalid SearchConditionExpression: Invalid comparator/);
    }
    await refused(search("shops", [0, 0]), "SearchConditionExpression must be provided when SearchSchema has a HASH key");
  },

  async errors() {
    const provisioned = { BillingMode: "PROVISIONED", ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } };
    await refused(create([index("one")], provisioned), /PAY_PER_REQUEST/);
    await refused(create([index("one", { Dimensions: 4097 })]), /between 1 and 4096 inclusive\.$/);
    await refused(create([index("one"), index("two", { Dimensions: 3 })]), /definition for 'v'\. .* use the same dimensions\.$/);
    await refused(create([index("one"), index("one")]), /Duplicate index name/);
    await refused(create([..."abcdef"].map((name) => index(name.repeat(3)))), /limit of 5/);
    await refused(create([index("one", schema("other"))]), /One element in SearchSchema is not defined/);
    await refused(create([index("one", { VectorAttribute: { AttributeName: "id" } })]), /cannot also be a key/);
    await create([index("near"), index("shops", schema("shop", "price"))]);
    await refused(client.updateTable({ TableName, .../** @type {Json} */ (provisioned) }), /PAY_PER_REQUEST/);

    for (const [cause, more] of Object.entries({
      "invalid\\. Invalid size for parameter v, Expected: 2, Actual: 1": { v: { L: numbers([1]) } },
      "type for parameter v, Expected: .* number list IndexName": { v: { B: new Uint8Array(8) } },
      "type for parameter v.0., .* Actual: S\\. IndexName": { v: { L: [{ S: "1" }, { N: "1" }] } }, "v.1.": { v: { L: numbers([1, "3.5e38"]) } },
      "Type mismatch": { shop: { N: "1" } }, "empty string": { shop: { S: "" } }, "attribute price": { price: { S: "1" } },
    })) {
      const [Item, [[name, value]], message] = [item("bad", [0, 0], more), Object.entries(more), new RegExp(cause)];
      await refused(client.putItem({ TableName, Item }), message);
      await refused(client.updateItem({
        TableName, Key: { id: Item.id }, UpdateExpression: `SET ${name} = :v`, ExpressionAttributeValues: { ":v": value },
      }), message);
      const both = [item("good", [0, 0]), Item];
      await refused(client.batchWriteItem({ RequestItems: { [TableName]: both.map((each) => ({ PutRequest: { Item: each } })) } }), message);
      await assert.rejects(client.transactWriteItems({ TransactItems: both.map((each) => ({ Put: { TableName, Item: each } })) }));
    }
    assert.equal((await client.scan({ TableName })).Count, 0);

    await refused(search("near", [1, 0], { TopK: 101 }),
      "Provided TopK value '101' is out of valid range. The value must be between 1 and 100 inclusive");
    await refused(search("near", [1, 0], { TopK: -3 }), /'topK' .* greater than or equal to 1$/);
    await refused(search("near", [1]), "Input search vector dimension 1 does not match vector index dimension 2");
    for (const element of [{ L: numbers([1, 0]) }, { N: "1e39" }, { N: "NaN" }]) {
      await refused(search("near", [], { SearchVector: [element] }),
        "Search vector contains invalid values. All values in the search vector must be a 32-bit floating-point number attribute");
    }
    await refused(search("near", new Array(5000).fill(1)), /more than 4096 dimensions/);
    await refused(search("absent", [1, 0]), "The table does not have the specified index: absent");
    await refused(search("near", [1, 0], { TableName: "absent" }), /not found/, "ResourceNotFoundException");
    await refused(search("x", [1, 0], { TableName: undefined }), /^missing field `TableName` at line 1 column \d+$/);
    await refused(client.query({ TableName, IndexName: "shops", KeyConditionExpression: "shop = :a", ...where(":a") }),
      "Query operation not supported on this index type.");
    await refused(client.scan({ TableName, IndexName: "near" }), /not supported on this index type/);
    await refused(client.executeStatement({ Statement: `SELECT * FROM "${TableName}"."near"` }), /not supported on this index type/);
  },

  async capacity() {
    await create([index("all"), index("keys", { Projection: { ProjectionType: "KEYS_ONLY" } })]);
    // The item counts as 3 + 9 + 3 bytes and its padding for a write, and as 37 more for a read.
    const padded = (/** @type {number} */ bytes) => item("a", ["1".repeat(38), "1".repeat(38)], { pad: { S: "x".repeat(bytes - 15) } });
    /** @type {(Item: Json, detail?: any) => Promise<Json>} */
    const put = async (Item, detail = "INDEXES") =>
      (await client.putItem({ TableName, Item, ReturnConsumedCapacity: detail })).ConsumedCapacity ?? {};
    const bytes = (/** @type {number} */ count) => ({ VectorWriteRequestBytes: count });
    const units = (/** @type {number} */ count) => ({ TableName, CapacityUnits: count, Table: { CapacityUnits: count } });
    assert.deepEqual(await put({ id: { S: "none" } }), units(1));
    assert.deepEqual(await put(padded(1024)), { ...units(1), VectorIndexes: { all: bytes(1024), keys: bytes(1024) } });
    assert.deepEqual(await put(padded(1024)), units(1));
    assert.deepEqual(await put(padded(1025)), { ...units(2), VectorIndexes: { all: bytes(1025) } });
    assert.deepEqual(await put(padded(4096), "TOTAL"), { TableName, CapacityUnits: 4 });
    const read = await client.getItem({ TableName, Key: { id: { S: "a" } }, ConsistentRead: true, ReturnConsumedCapacity: "TOTAL" });
    assert.equal(read.ConsumedCapacity?.CapacityUnits, 2);
    await put(padded(409600 - 37));
    await refused(put(padded(409601 - 37)), /Item size has exceeded/);
    for (const detail of ["TOTAL", "INDEXES", "NONE"]) {
      assert.deepEqual((await search("keys", [1, 0], { ReturnConsumedCapacity: detail })).ConsumedCapacity,
        detail === "NONE" ? undefined : { VectorSearchRequestBytes: 1024 });
    }
  },

  // Puts a few items and finds them at once, until the input ends. Prints a line for each round. The filter keeps fewer
  // than TopK items, so even an approximate search must return them all.
  async failover() {
    await create([index("near", schema("price")), index("shops", schema("shop", "price"))]);
    const shop = { shop: { S: "a" } };
    for (let first = 0; first < 2000; first += 100) {
      const items = Array.from({ length: 100 }, (_, n) => item(`fixed-${first + n}`, [Math.sin(first + n), Math.cos(n)], shop));
      await client.transactWriteItems({ TransactItems: items.map((Item) => ({ Put: { TableName, Item } })) });
    }
    let isOpen = true;
    process.stdin.on("end", () => { isOpen = false; }).resume();
    for (let round = 1; isOpen; round++) {
      const expected = [0, 1, 2, 3, 4, 5].map((n) => [`${round}-${n}`, n]);
      const more = { ...shop, price: { N: String(round) } };
      await Promise.all(expected.map(([id, n]) => client.putItem({ TableName, Item: item(String(id), [1, n], more) })));
      await client.deleteItem({ TableName, Key: { id: { S: String(expected.shift()?.[0]) } } });
      assert.deepEqual(scores(await search("near", [1, 0], where(`price = :${round}`))), expected);
      await eventually(async () =>
        assert.deepEqual(scores(await search("shops", [1, 0], where(`shop = :a AND price = :${round}`))), expected));
      // These lie far from all others, and move in each round. Without a filter, the search structure must find them.
      const moved = [0, 1, 2, 3].map((n) => [`moving-${n}`, (n + round) % 4]).sort((a, b) => Number(a[1]) - Number(b[1]));
      await Promise.all(moved.map(([id, n]) => client.putItem({ TableName, Item: item(String(id), [-100, n], shop) })));
      assert.deepEqual(scores(await search("near", [-100, 0])).slice(0, 4), moved);
      console.log(round);
      await sleep(50);
    }
  },
};

await scenarios[process.argv[2]]();
