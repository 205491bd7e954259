// Tests that the pages show and find what is stored, and nothing else.

import assert from "node:assert/strict";
import {
  alter, control, createTable, dialogOf, dynamodb, enter, OPEN, pageTest, picture, press, put, putAll, redis,
  runStatement, shows, submit, until,
} from "./harness.mjs";

/** Returns the horizontal position of each of these characters' last occurrence in an element. */
const positions = (locator, characters) => locator.evaluate((root, wanted) => {
  const found = {};
  for (const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT); walker.nextNode();) {
    for (const character of wanted) {
      const at = walker.currentNode.data.indexOf(character);
      if (at < 0) continue;
      const range = new Range();
      range.setStart(walker.currentNode, at);
      range.setEnd(walker.currentNode, at + 1);
      found[character] = range.getBoundingClientRect().left;
    }
  }
  return wanted.map((character) => found[character]);
}, [...characters]);

function testValues() {
  pageTest("faithful: the words of a stream's entry stay apart, and a distant expiry has a time", async (page) => {
    redis("SELECT 4", 'XADD log 1-1 msg "hello world" user ada', 'XADD log 1-2 msg hello "world user" ada',
      "PEXPIREAT log 9000000000000000");
    await page.goto(`${OPEN}/console/#redis?database=4`);
    await shows(page, "#redis-keys tr", "logstream9000000000000 s since 1970");
    await press(page, "View");
    await shows(page, "#redis-value:visible", "1-2");
    assert.deepEqual(await page.locator(".pairs > *").allTextContents(),
      ["msg", "hello world", "user", "ada", "msg", "hello", "world user", "ada"]);
    await picture(page, "redis-stream");
  });

  pageTest("faithful: a value keeps its order and its invisible characters", async (page) => {
    await createTable("scripts", "kind");
    const Item = {
      id: { S: "a\u202eb\u200bc\u200dd\ufe0f" },
      list: { L: [{ S: "first" }, { S: "אחד" }, { N: "1" }, { N: "2" }, { N: "3" }] },
    };
    await put("scripts", Item);
    await page.goto(`${OPEN}/console/#items/scripts`);
    const places = await positions(page.locator("#item-list td[data-title=list]"), "fדא123");
    assert.deepEqual(places, places.toSorted((a, b) => a - b));
    await press(page, "View");
    await shows(page, "dialog pre", '"a\\u202eb\\u200bc\\u200dd\\ufe0f"');
    assert.deepEqual(JSON.parse(await page.textContent("dialog pre")), Item);
    await picture(page, "view");
    await press(page, "Close");
    await press(page, "Edit");
    await dialogOf(page).waitFor();
    await picture(page, "editor-scripts");
    const box = dialogOf(page).getByLabel("Value", { exact: true }).last();
    await submit(page, { Value: (await box.inputValue()).replace("3", "4") });
    const stored = await dynamodb("GetItem", { TableName: "scripts", Key: { id: Item.id }, ConsistentRead: true });
    assert.deepEqual(stored.Item.list.L, Item.list.L.with(-1, { N: "4" }));
  });

  pageTest("faithful: a sentence keeps its order around a name in another direction", async (page) => {
    const S = "Order 17 for דוד was shipped to Paris";
    await put("hostile", { id: { S: "shipped" }, notes: { L: [{ S }] }, reply: { L: [{ S: "אב Q גה" }, { N: "5" }] } });
    await page.goto(`${OPEN}/console/#items`);
    await runStatement(page, "SELECT notes, reply FROM hostile WHERE id = 'shipped'");
    const isInOrder = async (selector, characters) => {
      const places = await positions(page.locator(selector), characters);
      assert.deepEqual(places, places.toSorted((a, b) => a - b), selector);
    };
    await isInOrder("#item-list td[data-title=notes]", "O7דw");
    await isInOrder("#item-list td[data-title=reply]", "גQא5");
    await press(page, "View");
    await isInOrder("dialog pre", "O7דwP");
    // The stream view shows a long string from its middle.
    await page.evaluate(async (text) => document.querySelector("dialog pre")
      .replaceChildren((await import("/console/text.js")).storedNotation(text, 200, 14)), JSON.stringify(S));
    await isInOrder("dialog pre", "דwP");
  });

  pageTest("faithful: View shows all of a long list and of random bytes, in blocks of a bounded size", async (page) => {
    // A browser's time for a block grows with the square of its children, so their number stands for the time.
    const childrenMax = (selector) => page.locator(selector).evaluate((root) =>
      [root, ...root.querySelectorAll("*")].reduce((most, each) => Math.max(most, each.childNodes.length), 0));
    const bytes = Buffer.from(Array.from({ length: 30_000 }, (_, i) => (i % 2 ? 0xff : 0x61)));
    const Item = { key: { S: "list" }, value: { L: Array.from({ length: 15_000 }, (_, i) => ({ N: `${i}` })) } };
    control("kv", "put", "large", "list", "");
    await put("large", Item);
    await page.goto(`${OPEN}/console/#items/large`);
    await press(page, "View");
    assert.deepEqual(JSON.parse(await page.textContent("dialog pre")), Item);
    assert.ok(await childrenMax("dialog pre") <= 1000);
    await picture(page, "long-list");
    await put("large", { key: { S: "bytes" }, value: { B: bytes.toString("base64") } });
    await page.goto(`${OPEN}/console/#buckets/large?prefix=bytes`);
    await press(page.locator("#bucket-keys"), "View");
    assert.equal(await page.textContent("#bucket-value pre"), "a\\xff".repeat(15_000));
    assert.ok(await childrenMax("#bucket-value pre") <= 1000);
    await picture(page, "long-bytes");
    control("table", "delete", "large");
  });

  pageTest("faithful: the Activity page shows a key without the server's escapes", async (page) => {
    await alter(page, "/Inspect", ({ activity }) => {
      activity.keys = ['hot \\"key\\"', "é\\\\n\\n", "\\xc3\\xa9\\xff"]
        .map((key) => ({ subject: { table: "t", key }, reads: 9, cached: 7, writes: 0, throttled: 0 }));
    });
    await page.goto(`${OPEN}/console/#activity`);
    await shows(page, "#top-keys", "hot");
    assert.deepEqual(await page.locator("#top-keys .text").allTextContents(), ['hot "key"', "é\\n\n", "é\\xff"]);
    const cached = await page.locator("#top-keys td[data-title='Cached/s']").allTextContents();
    assert.deepEqual(cached.map(Number), [7, 7, 7]);
  });

  pageTest("faithful: neither a line end nor a space slips into a key", async (page) => {
    await page.goto(`${OPEN}/console/#tables`);
    await press(page, "Create table");
    await submit(page, { "Table name": "tidy", "Partition key": "id " }, '"id " begins or ends with a space');
    await submit(page, { "Partition key": "id" });
    await shows(page, "#table-details h2", "tidy active");
    await page.click("#table-details >> text=Browse items");
    await press(page, "Create item");
    await Promise.all([shows(page, "#action-success", "The item was created."),
      dialogOf(page).getByLabel("Value").pressSequentially("one\n")]);
    const { Items } = await dynamodb("Scan", { TableName: "tidy", ConsistentRead: true });
    assert.deepEqual(Items, [{ id: { S: "one" } }]);
  });
}

function testSearches() {
  pageTest("faithful: open ranges, paths and counts find their items, and a missing index none", async (page) => {
    control("table", "create", "visits", "--key", "name:S", "--sort", "n:N");
    await putAll("visits", Array.from({ length: 70 }, (_, n) => ({
      name: { S: "ada" }, n: { N: `${n}` },
      ...n === 0 ? { "addr.city": { S: "Rome" } } : { addr: { M: { city: { S: n < 12 ? "Rome" : "Oslo" } } } },
      tags: { L: [{ S: n < 3 ? "new" : "old" }] },
    })));
    await page.goto(`${OPEN}/console/#items/visits`);
    await shows(page, "#result-count", "50 items");
    const form = page.locator("#search-form");
    const finds = async (values, count) => {
      await enter(form, values);
      await press(form, "Search");
      await shows(page, "#results:visible #result-count", new RegExp(`^${count} items\\s*$`));
    };
    await finds({ "Operation": "Query", "name (S)": "ada", "Comparison": "BETWEEN", "and": "4" }, 5);
    await finds({ "n (N)": "64", "and": "" }, 6);
    await enter(form, { Operation: "Scan" });
    await press(form, "Add a filter");
    await finds({ "Filter attribute": "tags[0]", "Filter value": "new" }, 3);
    await finds({ "Filter attribute": "addr.city", "Filter value": "Rome" }, 12);
    await enter(form, { Comparison: "<>" });
    // Small pages make the count follow several of them.
    await page.route(`${OPEN}/`, (route) =>
      route.continue({ postData: JSON.stringify({ Limit: 30, ...route.request().postDataJSON() }) }));
    await press(form, "Count");
    await shows(page, "#match-count", /^Counted at .*: 58 of 70 examined items matched/);
    await picture(page, "count");
    await enter(form, { "Filter value": "Oslo" });
    assert.equal(await page.textContent("#match-count"), "");

    await page.goto(`${OPEN}/console/#items/visits/missing`);
    await shows(page, "#error", "has no secondary index missing");
    assert.ok(await page.isHidden("#results"));
  });

  pageTest("faithful: a filter finds numbers without a type, and survives Back and a reload", async (page) => {
    control("table", "create", "prices", "--key", "id:S");
    const values = [{ N: "7" }, { N: "40" }, { N: "1000" }, { S: "7" }, { BOOL: true }];
    await putAll("prices", values.map((n, i) => ({ id: { S: `${i}` }, n, ...i === 0 ? { "n ": n } : {} })));
    await page.goto(`${OPEN}/console/#items/prices`);
    const form = page.locator("#search-form");
    const counts = (count) => shows(page, "#results:visible #result-count", new RegExp(`^${count} items?\\s*$`));
    const search = (entries) => enter(form, entries).then(() => press(form, "Search"));
    await press(form, "Add a filter");
    await search({ "Filter attribute": "n ", "Filter value": "7" });
    await shows(page, "#action-error", '"n " begins or ends with a space');
    for (const [attribute, Comparison, value, count] of [['"n "', "=", "7", 1], ["n", "=", "7", 2], ["n", "<>", "7", 3],
      ["n", "=", "true", 1], ["n", "<", "300", 2], ["n", "begins_with", "7", 1], ["n", "BETWEEN", "5", 4]]) {
      await search({ "Filter attribute": attribute, Comparison, "Filter value": value });
      await counts(count);
    }
    await search({ and: "40" });
    await counts(2);
    for (const leave of [() => page.reload(), () => page.click("nav >> text=Jobs").then(() => page.goBack())]) {
      await leave();
      await counts(2);
      assert.equal(await form.getByLabel("and", { exact: true }).last().inputValue(), "40");
    }

    await page.click("#partiql summary");
    await runStatement(page, "SELECT * FROM prices WHERE n = 1000");
    await counts(1);
    await page.reload();
    await counts(1);
    await runStatement(page, "DELETE FROM prices WHERE id = '0'");
    await shows(page, "#results:visible", "The statement was executed.");
    await put("prices", { id: { S: "0" } });
    await page.reload();
    await counts(5);
    assert.match(await page.inputValue("#statement"), /^DELETE/);
  });

  pageTest("faithful: the first page of a Redis prefix has its few keys among 10,000 others", async (page) => {
    const lines = Array.from({ length: 20 }, (_, line) =>
      `MSET ${Array.from({ length: 500 }, (_, i) => `other:${line}:${i} 1`).join(" ")}`);
    redis("SELECT 6", ...lines, "MSET user:1 a user:2 b user:3 c");
    await page.goto(`${OPEN}/console/#redis?database=6&prefix=user:`);
    await page.locator("#redis-keys > *").waitFor();
    const keys = await page.locator("#redis-keys td[data-title=Key]").allTextContents();
    assert.deepEqual(keys.sort(), ["user:1", "user:2", "user:3"]);
    assert.ok(await page.isHidden("#redis-next"));
  });

  pageTest("faithful: a count outlasts throttling, and needs projected attributes", async (page) => {
    control("table", "create", "counted", "--key", "id:S", "--global-index", "by_kind,key=kind:S,keys-only");
    await putAll("counted", ["a", "b", "c"].map((S) => ({ id: { S }, kind: { S: "one" }, colour: { S: "red" } })));
    await page.goto(`${OPEN}/console/#items/counted`);
    await shows(page, "#result-count", "3 items");
    let isThrottled = true;
    await page.route(`${OPEN}/`, (route) => {
      const sent = route.request().postDataJSON();
      if (sent.Select !== "COUNT") return route.continue();
      return isThrottled && sent.ExclusiveStartKey
        ? route.fulfill({ status: 400, json: { __type: "ProvisionedThroughputExceededException" } })
        : route.continue({ postData: JSON.stringify({ ...sent, Limit: 2 }) });
    });
    const form = page.locator("#search-form");
    await press(form, "Count");
    await shows(page, "#match-count", "Waiting for read capacity: 2 of 2");
    await page.click("#stop-count");
    await shows(page, "#match-count", "Stopped before the end: 2 of 2");
    await press(form, "Count");
    await shows(page, "#match-count", "Waiting for read capacity");
    isThrottled = false;
    await shows(page, "#match-count", /^Counted at .*: 3 of 3/);
    await page.click("#refresh");
    assert.equal(await page.textContent("#match-count"), "");

    await enter(form, { Source: "by_kind" });
    await press(form, "Add a filter");
    await enter(form, { "Filter attribute": "colour", "Filter value": "red" });
    await press(form, "Count");
    await shows(page, "#action-error:visible", "by_kind does not project colour");
    await enter(form, { "Filter attribute": "kind", "Filter value": "one" });
    await press(form, "Count");
    await shows(page, "#match-count", /^Counted at .*: 3 of 3/);
  });

  pageTest("faithful: a lost SELECT has changed nothing, and a retry leaves a statement's result", async (page) => {
    let lost = /Scan|ExecuteStatement/;
    await page.route(`${OPEN}/`, (route) =>
      (lost.test(route.request().headers()["x-amz-target"]) ? route.abort() : route.continue()));
    await page.goto(`${OPEN}/console/#items/music`);
    await shows(page, "#error", "does not answer");
    await page.click("#partiql summary");
    await runStatement(page, "DELETE FROM music WHERE id = 'none'");
    await shows(page, "#action-error", "may or may not have been made");
    await runStatement(page, "SELECT * FROM music WHERE id = 'song 1'");
    await shows(page, "#action-error:visible", /is running\.$/);
    lost = /Scan/;
    await page.click("#run");
    await shows(page, "#result-count", "1 item");
    await page.locator("#error").waitFor({ state: "hidden" });
    assert.match(await page.textContent("#results:visible #result-count"), /^1 item/);
  });
}

function testStates() {
  pageTest("faithful: the stream view keeps all shards' newest changes, and follows a new stream", async (page) => {
    const TableName = "torrent";
    const items = (prefix, length) => Array.from({ length }, (_, i) => ({ id: { S: `${prefix}-${i}` } }));
    const turn = (StreamSpecification) => dynamodb("UpdateTable", { TableName, StreamSpecification });
    control("table", "create", TableName, "--key", "id:S", "--stream", "keys-only");
    await page.goto(`${OPEN}/console/#stream/${TableName}`);
    await shows(page, "#change-list", "Waiting for changes.");
    // The page gets all records in one round.
    let resolve;
    const written = new Promise((done) => { resolve = done; });
    await page.route(`${OPEN}/`, (route) => written.then(() => route.continue()));
    await putAll(TableName, items("early", 600));
    await putAll(TableName, items("late", 10));
    resolve();
    await until(async () => await page.locator("#change-list tr", { hasText: "late" }).count() === 10);
    assert.equal(await page.locator("#change-list tbody tr").count(), 200);
    await turn({ StreamEnabled: false });
    await shows(page, "#change-list", "has been turned off");
    await turn({ StreamEnabled: true, StreamViewType: "KEYS_ONLY" });
    await put(TableName, { id: { S: "again" } });
    await shows(page, "#change-list tr", "again");
    control("table", "delete", TableName);
  });

  pageTest("faithful: the stream view says when it is behind", async (page) => {
    control("table", "create", "backlog", "--key", "id:S", "--stream", "keys-only");
    let isBehind = true;
    await alter(page, ".GetRecords", (answer) => {
      const old = { ApproximateCreationDateTime: 1, SequenceNumber: "1", Keys: { id: { S: "old" } } };
      if (isBehind) answer.Records = [{ eventName: "INSERT", eventID: "1", dynamodb: old }];
    });
    await page.goto(`${OPEN}/console/#stream/backlog`);
    await shows(page, "#change-list", "catching up");
    isBehind = false;
    await until(async () => !(await page.textContent("#change-list")).includes("catching up"));
  });

  pageTest("faithful: an index has 0 items only if it is empty", async (page) => {
    await createTable("indexed", "kind");
    await put("indexed", { id: { S: "one" } });
    await alter(page, "/cluster", (cluster) => { cluster.tables = [{ name: "indexed", countedMs: 2 * Date.now() }]; });
    await alter(page, ".DescribeTable", ({ Table }) => {
      Table.ItemCount = 1;
      for (const index of Table.GlobalSecondaryIndexes ?? []) Object.assign(index, { ItemCount: 0, IndexSizeBytes: 0 });
    });
    await page.goto(`${OPEN}/console/#tables/indexed`);
    await shows(page, "#table-details td[data-title=Items]", /^0$/);
    await put("indexed", { id: { S: "one" }, kind: { S: "new" } });
    await shows(page, "#table-details td[data-title=Items]", /^–$/);
  });
}

export function testFaithfulness() {
  testValues();
  testSearches();
  testStates();
}
