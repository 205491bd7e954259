// Tests the console's changes to tables, items, backups and jobs. Each checks the outcome through another API.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import {
  alter, auditEvents, backups, control, createTable, dialogOf, dynamodb, enter, isActive, MARKUP, OPEN, openAs,
  pageTest, picture, press, put, redisPort, request, secured, shows, signIn, spareNode, submit, until,
} from "./harness.mjs";

const DIGITS = "12345678901234567890123456789012345678";
const CHANGED = "The item has changed since it was read";

const describe = async (TableName) => (await dynamodb("DescribeTable", { TableName })).Table;
const stored = async (TableName, id) => (await dynamodb("GetItem", { TableName, Key: { id: { S: id } } })).Item;
const change = (page, setting) => press(page.locator(".facts > div", { hasText: setting }), "Change");
const rowOf = (page, list, hasText) => page.locator(`${list} tbody tr`, { hasText });

function testTables() {
  pageTest("a table is created with indexes, changed, protected and deleted", async (page) => {
    await page.goto(`${OPEN}/console/#tables`);
    await press(page, "Create table");
    const dialog = dialogOf(page);
    await enter(dialog, { "Table name": "orders", "Partition key": "shop", "Sort key": "n", "Sort key type": "N" });
    await press(dialog, "Add an index");
    await enter(dialog,
      { "Index name": "local", "Index partition key": "shop", "Index sort key": "n", "Index kind": "local" });
    await submit(page, {}, "The attribute n has two types");
    await picture(page, "create-table");
    await submit(page, { "Index sort key": "day" });
    await shows(page, "#table-details h2", "orders active");
    assert.equal((await describe("orders")).LocalSecondaryIndexes[0].KeySchema[1].AttributeName, "day");

    await press(page, "Add index");
    await submit(page, {
      "Index name": "by-state", "Index partition key": "state", "Projection": "INCLUDE", "Projected attributes": "a, b",
    });
    await shows(page, "#table-details tr", /by-state.*active.*global.*state \(S\).*a, b/);
    await change(page, "Expiry");
    await submit(page, { "Expiry attribute": "until" });
    await shows(page, ".facts", /Expiry attributeuntil/);
    await change(page, "Stream");
    await submit(page, { "Records hold": "KEYS_ONLY" });
    await shows(page, ".facts", "KEYS_ONLY");
    await change(page, "Deletion protection");
    await submit(page);
    await shows(page, ".facts", "Deletion protectionenabled");
    await picture(page, "table");
    await press(page, "Delete table");
    await submit(page, { "Type orders to confirm": "orders" }, /protect/);
    await press(dialog, "Cancel");

    for (const [setting, off] of [["Expiry attribute", "none"], ["Stream", "disabled"], ["protection", "disabled"]]) {
      await change(page, setting);
      await submit(page);
      await shows(page, ".facts", setting + off);
    }
    await press(page, "Delete index");
    await submit(page, { "Type by-state to confirm": "by-state" });
    await rowOf(page, "#table-details", "by-state").waitFor({ state: "detached" });
    assert.equal((await describe("orders")).GlobalSecondaryIndexes, undefined);
    await press(page, "Delete table");
    await submit(page, { "Type orders to confirm": "order" }, "The name does not match");
    assert.ok(await isActive("orders"));
    await submit(page, { "Type orders to confirm": "orders" });
    await rowOf(page, "#table-list", "orders").waitFor({ state: "detached" });
    assert.ok(!(await dynamodb("ListTables", {})).TableNames.includes("orders"));
  });

  pageTest("a table and an item are created by keyboard in a narrow window", async (page) => {
    await page.setViewportSize({ width: 380, height: 700 });
    const fits = () => page.evaluate(() => [...document.querySelectorAll("html, dialog[open], #table-list .scroll")]
      .every((each) => each.scrollWidth <= each.clientWidth));
    const activate = async (text) => {
      await page.getByText(text, { exact: true }).first().waitFor();
      await until(async () => {
        await page.keyboard.press("Tab");
        return page.evaluate((text) => document.activeElement.textContent === text, text);
      });
      await page.keyboard.press("Enter");
    };
    await page.goto(`${OPEN}/console/#tables`);
    await activate("Create table");
    await page.keyboard.type("keyed");
    await page.keyboard.press("Tab");
    assert.ok(await fits());
    await page.keyboard.type("id\n");
    await shows(page, "#table-details h2", "keyed active");
    assert.ok(await fits());
    await activate("Browse items");
    await activate("Create item");
    await page.keyboard.press("Tab");
    await page.keyboard.type("typed");
    assert.ok(await fits());
    await picture(page, "narrow");
    await activate("Create");
    await shows(page, "#item-list", "typed");
    assert.deepEqual(await stored("keyed", "typed"), { id: { S: "typed" } });
    assert.ok(await fits());
  });
}

function testItems() {
  pageTest("the form queries and filters a table and an index", async (page) => {
    const key = (AttributeName, KeyType) => ({ AttributeName, KeyType });
    await dynamodb("CreateTable", {
      TableName: "scores", BillingMode: "PAY_PER_REQUEST", KeySchema: [key("name", "HASH"), key("round", "RANGE")],
      AttributeDefinitions:
        [{ AttributeName: "name", AttributeType: "S" }, { AttributeName: "round", AttributeType: "N" }],
    });
    await until(() => isActive("scores"));
    for (const round of ["1", "2", "3", "10"]) {
      await put("scores", { name: { S: "ada" }, round: { N: round }, "won.it": { BOOL: round !== "3" } });
    }
    await put("scores", { name: { S: "grace" }, round: { N: "2" } });
    await page.goto(`${OPEN}/console/#items/scores`);
    await shows(page, "#result-count", "5 items");
    const form = page.locator("#search-form");
    const rounds = () => page.locator("#item-list td:nth-child(3)").allTextContents();
    await enter(form, {
      "Operation": "Query", "name (S)": "ada", "Comparison": "BETWEEN", "round (N)": "2", "and": "10",
      "Order": "descending",
    });
    await press(form, "Search");
    await shows(page, "#result-count", "3 items");
    assert.deepEqual(await rounds(), ["10", "3", "2"]);
    await press(form, "Add a filter");
    await enter(form, { "Filter attribute": "won.it", "Filter type": "BOOL", "Filter value": "true" });
    await press(form, "Search");
    await shows(page, "#result-count", "2 items");
    assert.deepEqual(await rounds(), ["10", "2"]);
    await picture(page, "query");

    await put("music", { id: { S: "tango" }, genre: { S: "dance" } });
    await page.goto(`${OPEN}/console/#items/music`);
    await shows(page, "#result-count", "50 items");
    await enter(form, { "Operation": "Query", "Source": "second", "genre (S)": "dance" });
    await until(async () => {
      await press(form, "Search");
      return /^1 item/.test(await page.textContent("#result-count"));
    });
    await shows(page, "#item-list", "tango");
  });

  pageTest("the editor keeps every type and digit, and creates no item over another", async (page) => {
    await createTable("edited", "kind");
    const Item = Object.fromEntries([["id", { S: "one" }], ["__proto__", { S: "own" }], ["line\nend", { S: "a\r\nb" }],
      ["b", { B: "AAE=" }], ["no", { BOOL: false }], ["nothing", { NULL: true }], ["set", { NS: [DIGITS] }],
      ["map", { M: { list: { L: [{ N: DIGITS }, { BS: ["AAE="] }] } } }], ["gone", { S: "" }]]);
    await put("edited", Item);
    await page.goto(`${OPEN}/console/#items/edited`);
    await press(page, "Edit");
    const dialog = dialogOf(page);
    await dialog.waitFor();
    const names = await dialog.getByLabel("Attribute", { exact: true }).evaluateAll((all) => all.map((x) => x.value));
    await press(dialog.locator(".attribute").nth(names.indexOf("gone")), "Remove");
    await press(dialog, "Add an attribute");
    await submit(page, { Attribute: "b" }, "Two attributes are named b");
    await submit(page, { Attribute: "big", Type: "L", Value: `[${DIGITS} 1]` }, "a comma or ] is missing");
    await submit(page, { Type: "N", Value: "1e999" }, /value of big is not valid.*below 1e126/);
    await picture(page, "editor");
    await submit(page, { Value: DIGITS });
    const { gone, ...kept } = Item;
    assert.deepEqual(await stored("edited", "one"), { ...kept, big: { N: DIGITS } });

    await press(page, "Create item");
    await submit(page, { Value: "one" }, "An item with this key exists");
    await submit(page, { Value: "two" });
    await press(rowOf(page, "#item-list", "two"), "Delete");
    await submit(page);
    await shows(page, "#result-count", "1 item");
    assert.equal(await stored("edited", "two"), undefined);
  });

  pageTest("the editor neither overwrites nor deletes an item that has changed", async (page) => {
    await createTable("raced", "kind");
    const version = (n, more = {}) => ({ id: { S: "one" }, n: { N: n }, ...more });
    await put("raced", version("1"));
    await page.goto(`${OPEN}/console/#items/raced`);
    for (const [verb, values] of [["Edit", { Value: "100" }], ["Delete", {}]]) {
      await put("raced", version("1"));
      await press(page, verb);
      await dialogOf(page).waitFor();
      // The other writer comes just before the editor's write, with an attribute that no condition could name.
      await page.route("**/console/{Update,Delete}Item", async (route) => {
        await put("raced", version("1", { added: { S: "meanwhile" } }));
        await route.continue();
      });
      await submit(page, values, CHANGED);
      await page.unrouteAll();
      assert.deepEqual(await stored("raced", "one"), version("1", { added: { S: "meanwhile" } }));
      await press(dialogOf(page), "Cancel");
    }
  });
}

function testBackups() {
  pageTest("a damaged table is restored to a time", async (page) => {
    await createTable("ledger", "kind");
    await page.goto(`${OPEN}/console/#tables/ledger`);
    await change(page, "Point-in-time recovery");
    await submit(page, { "Days to keep": "7" });
    await shows(page, ".facts", "recoveryenabled");
    await put("ledger", { id: { S: "one" }, state: { S: "intact" } });
    const writtenMs = Date.now();
    let latestS;
    await until(async () => {
      const answer = await dynamodb("DescribeContinuousBackups", { TableName: "ledger" });
      latestS = answer.ContinuousBackupsDescription.PointInTimeRecoveryDescription.LatestRestorableDateTime;
      return 1000 * latestS > writtenMs;
    });
    await put("ledger", { id: { S: "one" }, state: { S: "broken" } });
    await page.click("text=Back up or restore");
    await shows(page, "#history-list tr", /^ledgerrecording\d{4}-.*[+-]\d\d:\d\d7/);
    await page.clock.setFixedTime(Math.round(1000 * latestS) + 120_000);
    await press(page, "Restore to a time");
    await submit(page, { Time: "yesterday" }, "The time is not valid");
    await submit(page, { Time: "2001-01-01T00:00:00Z" }, "The earliest time that this history can restore");
    await picture(page, "restore");
    await submit(page, { Time: "2 minutes ago" });
    await shows(page, "#table-details h2", "ledger-restored active");
    assert.equal((await stored("ledger-restored", "one")).state.S, "intact");

    await dynamodb("DeleteTable", { TableName: "ledger" });
    await page.click("nav >> text=Jobs");
    await shows(page, "#job-list tr", /restoreledger-restoredsucceeded100%/);
    await picture(page, "jobs");
  });

  pageTest("a schedule takes a backup and is ended", async (page) => {
    await page.goto(`${OPEN}/console/#backups`);
    await shows(page, "#schedule-list", "There are no schedules.");
    await press(page, "Create schedule");
    await submit(page, { "Back up": "music", "Every": "1", "Every: unit": "60" }, "at most 1000 backups");
    await submit(page, { "Every": "6", "Every: unit": "3600" });
    await shows(page, "#schedule-list tr", /^scheduledmusicrunning6 hours14 days/);
    assert.match(control("job", "list"), /scheduled every 6h, kept 336h/);
    await shows(page, "#backup-list tr", /^scheduledmusicavailable/);
    await picture(page, "backups");
    await press(page, "End schedule");
    await submit(page);
    await shows(page, "#schedule-list", "There are no schedules.");
    assert.match(control("job", "list"), /schedule +music +canceled/);
    assert.equal((await request("POST", "/console/RestoreCluster", {}, "{}")).status, 400);
    assert.match((await request("POST", "/console/CancelJob", {}, "[")).text, /SerializationException/);
  });

  pageTest("a backup that has lost its files shows its problem and an alarm", async (page) => {
    const { BackupArn } = (await dynamodb("CreateBackup", { TableName: "music", BackupName: "lost" })).BackupDetails;
    await until(() => /available/.test(control("backup", "describe", BackupArn)));
    const folder = `${backups}/${BackupArn.split("/").pop()}`;
    for (const file of fs.readdirSync(folder).filter((name) => !/manifest/i.test(name))) fs.rmSync(`${folder}/${file}`);
    assert.throws(() => control("backup", "verify", BackupArn));
    await page.goto(`${OPEN}/console/#backups`);
    await shows(page, "#backup-list tr", /^lostmusic(failed|has a problem)/);
    await shows(page, "#backup-warnings .alarm", "music");
    await picture(page, "alarm");
  });

  pageTest("the calls on jobs obey policies and are audited", async (page) => {
    const call = (method, input) => page.evaluate(async ([method, input]) =>
      (await import("/console/api.js")).jobCall(method, input).then(() => "allowed", String), [method, input]);
    const signInAs = (name) => openAs(page, name);
    const schedule = { name: "daily", everyS: 86_400, keepS: 86_400 };
    await signInAs("lister");
    await page.click("nav >> text=Jobs");
    await page.locator("#job-list > *").waitFor();
    assert.match(await call("CancelJob", { job: "1" }), /Access denied.*ringleader:CancelJob/);
    assert.match(await call("ListBackups"), /Access denied.*dynamodb:ListBackups/);
    assert.match(await call("ScheduleBackups", { schedule }), /Access denied.*ringleader:ScheduleBackups/);
    await page.evaluate(() => { location.hash = "tables"; });
    await press(page, "Create table");
    await submit(page, { "Table name": "mine", "Partition key": "id" }, /Access denied.*dynamodb:CreateTable/);
    await signInAs("planner");
    assert.match(await call("ListJobs"), /Access denied.*ringleader:ListJobs/);
    assert.match(await call("ScheduleBackups"), /Access denied.*ringleader:BackUpCluster/);
    assert.match(await call("ScheduleBackups", { table: "pets", schedule }), /Access denied.*dynamodb:CreateBackup/);
    await signInAs("root");
    assert.equal(await call("ScheduleBackups", { table: "pets", schedule }), "allowed");
    await page.click("nav >> text=Backups");
    await shows(page, "#backup-list tr", /^dailypetsavailable/);
    await page.click("nav >> text=Jobs");
    await press(page.locator("#job-list"), "End schedule");
    await submit(page);
    const succeeded = (event) => auditEvents("--event", event).filter((each) => !each.errorCode).length;
    await until(() => succeeded("ScheduleBackups") === 1 && succeeded("CancelJob") === 1 && succeeded("ListJobs") > 0);
    await until(() => auditEvents("--user", "lister", "--errors", "--event", "CancelJob").length === 1);
    await page.goto("about:blank");
    await page.goto(`${secured.url}/console/`);
    assert.match(await call("ListJobs"), /Missing authentication token/);
  });
}

function testRedis() {
  pageTest("Redis keys are listed in pages, and values of every type are shown as text", async (page) => {
    const numbers = Array.from({ length: 250 }, (_, i) => i);
    const input = [`SET page '${MARKUP}' EX 100000`, 'SET "bytes\\xff" "\\x00\\xfe"', "HSET hash name ada", "SADD set a",
      "ZADD ranks 1.5 grace", "XADD log 1-2 level info",
      `RPUSH list ${numbers.map((i) => `${i}`.padStart(40, "0")).join(" ")}`, "SET brief 1 PX 1", "SELECT 1",
      `MSET ${numbers.map((i) => `k${i} v`).join(" ")}`].join("\n");
    assert.doesNotMatch(execFileSync("redis-cli", ["-p", `${redisPort}`], { input }).toString(), /ERR|TRYAGAIN/);
    await page.goto(`${OPEN}/console/#redis`);
    for (const [key, shown] of [[/^pagestring\w+ \d/, MARKUP], ["bytes\\xffstringnever", "\\x00\\xfe"],
      ["hashhash", "FieldValuenameada"], ["setset", "set of 1 element"], ["rankszset", "ScoreValue1.5grace"],
      ["logstream", "IDFields and values1-2levelinfo"], ["listlist", /list of 250 elements.*199These are the first 200/]]) {
      await press(rowOf(page, "#redis-keys", key), "View");
      await shows(page, "#redis-value:visible", shown);
      if (key === "hashhash") await picture(page, "redis");
    }
    assert.equal(await page.locator("main img, main script").count(), 0);
    await page.fill("#redis-prefix", "brief");
    await press(page, "Open key");
    await shows(page, "#action-error", "The key does not exist");
    await enter(page, { "Key or prefix": "k", "Database": "1" });
    const listed = [];
    for (let hasMore = true; hasMore;) {
      await shows(page, "#redis-keys", /^(KeyTypeExpiresk\d|There are no more)/);
      const keys = await page.textContent("#redis-keys");
      listed.push(...await page.locator("#redis-keys .text").allTextContents());
      hasMore = await page.isVisible("#redis-next");
      if (hasMore) await page.click("#redis-next");
      if (hasMore) await until(async () => await page.textContent("#redis-keys") !== keys);
    }
    assert.deepEqual(listed.sort(), numbers.map((i) => `k${i}`).sort());
    assert.match((await request("POST", "/console/redis", {}, '{"database": 16}')).text, /ValidationException/);
  });

  pageTest("a user reads only the Redis keys that the policies allow", async (page) => {
    await signIn(page, secured.users.shopper);
    await page.click("nav >> text=Redis");
    await shows(page, "#redis-keys", /Access denied.*RedisRead/);
    for (const [key, answer] of [["shop:1", "The key does not exist"], ["bank:1", /Access denied.*RedisRead/]]) {
      await page.fill("#redis-prefix", key);
      await press(page, "Open key");
      await shows(page, "#action-error", answer);
    }
    await until(() => auditEvents("--user", "shopper", "--errors", "--event", "RedisRead").length === 2);
  });
}

export function testChanges() {
  testTables();
  testItems();
  testBackups();
  testRedis();

  pageTest("the stream view follows changes across a split, which the Partitions page lists", async (page) => {
    await createTable("watched", "kind");
    await put("watched", { id: { S: "earlier" } });
    await dynamodb("UpdateTable",
      { TableName: "watched", StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" } });
    await page.goto(`${OPEN}/console/#tables/watched`);
    await page.click("text=Watch changes");
    await shows(page, "#change-list", "Waiting for changes.");
    const writeAll = (text) =>
      Promise.all(Array.from({ length: 40 }, (_, i) => put("watched", { id: { S: `${i}` }, text: { S: text } })));
    await writeAll(MARKUP);
    const [{ id, first }] = JSON.parse((await request("POST", "/console/cluster", {})).text).partitions;
    control("partition", "split", id, "--at", (BigInt(`0x${first}`) + 2n ** 61n).toString(16));
    await writeAll("after the split");
    await until(async () => (await rowOf(page, "#change-list", /modify.*after the split/).count()) === 40);
    assert.equal(await rowOf(page, "#change-list", /insert/).count(), 40);
    assert.equal(await page.locator("main img, main script").count(), 0);
    await picture(page, "stream");
    await page.click("nav >> text=Partitions");
    await shows(page, "#splits tr", new RegExp(`${id}.*operator$`));
    await shows(page, "#partition-list [data-title='Split for']", "operator");
    await alter(page, "/console/cluster", (cluster) => cluster.partitions.forEach((each) => { each.splitFor = ""; }));
    await page.locator("#partition-list [data-title='Split for']", { hasText: "operator" }).first()
      .waitFor({ state: "detached" });
    assert.match(await page.textContent("#splits"), /operator/, "the children's reasons are not needed");
  });

  pageTest("an item is edited while replicas move to a new node, and the Partitions page follows", async (page) => {
    await createTable("moved", "kind");
    await put("moved", { id: { S: "one" }, n: { N: "0" } });
    await page.goto(`${OPEN}/console/#items/moved`);
    const node = spawn(spareNode[0], spareNode.slice(1), { stdio: "ignore" });
    node.unref();
    process.on("exit", () => node.kill("SIGKILL"));
    const hasMoved = async () => JSON.parse((await request("POST", "/console/cluster", {})).text).partitions
      .some((partition) => partition.voters.includes(4));
    let edits = 0;
    await until(async () => {
      await press(page, "Edit");
      await submit(page, { Value: `${++edits}` });
      await shows(page, "#item-list td:last-child", new RegExp(`^${edits}$`));
      return hasMoved();
    }, 240_000);
    assert.equal((await stored("moved", "one")).n.N, `${edits}`);
    await page.click("nav >> text=Partitions");
    await shows(page, "#partition-list td:nth-child(6)", /4(,|$)/);
    await picture(page, "partitions");
  });

  pageTest("the row of a table that was replaced restores that table, and not its successor", async (page) => {
    const record = async (state) => {
      await createTable("carts", "kind");
      await put("carts", { id: { S: "one" }, state: { S: state } });
      control("backup", "continuous", "carts", "on");
    };
    await record("old");
    await page.goto(`${OPEN}/console/#backups`);
    await shows(page, "#history-list tr", /^cartsrecording/);
    await press(rowOf(page, "#history-list", "carts"), "Restore to a time");
    await dynamodb("DeleteTable", { TableName: "carts" });
    await record("new");
    await submit(page, {}, "This history has ended");
    await submit(page, { Time: (await dialogOf(page).textContent()).match(/can restore is (\S+\d)\./)[1] });
    await shows(page, "#table-details h2", "carts-restored active");
    assert.equal((await stored("carts-restored", "one")).state.S, "old");
  });

  pageTest("a deleted table is restored to the end of its history", async (page) => {
    await page.goto(`${OPEN}/console/#backups`);
    await shows(page, "#history-list tr", /^ledgerended/);
    await press(rowOf(page, "#history-list", "ledger"), "Restore to a time");
    await submit(page, { "New table": "ledger" });
    await shows(page, "#table-details h2", "ledger active");
    assert.equal((await stored("ledger", "one")).state.S, "broken");
  });
}
