// Tests the Activity page, filled pages of a filter, and plain JSON in the editor.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import {
  createTable, dialogOf, dynamodb, enter, MARKUP, OPEN, pageTest, picture, pids, press, secured, shows, signIn, submit,
  until,
} from "./harness.mjs";

const contains = async (page, selector, text) => (await page.textContent(selector)).includes(text);

export function testActivity() {
  pageTest("activity: a hot key and a slow request are shown as text", async (page) => {
    const TableName = "busy";
    const Key = { id: { S: MARKUP } };
    await createTable(TableName, "kind");
    await page.goto(`${OPEN}/console/#activity`);
    const signalNodes = (signal) => [0, 1, 2].forEach((number) => process.kill(pids[`node-${number}`], signal));
    let pauseMs = 0; // It grows until the put is among the slowest requests.
    await until(async () => {
      signalNodes("SIGSTOP");
      const resumed = sleep(pauseMs += 300).then(() => signalNodes("SIGCONT"));
      await Promise.all([dynamodb("PutItem", { TableName, Item: Key }), resumed]);
      for (let reads = 0; reads < 50; ++reads) await dynamodb("GetItem", { TableName, Key });
      await sleep(1000);
      return await contains(page, "#top-keys", "busy<img src=x") && contains(page, "#slow-list", "busy<img src=x");
    });
    await shows(page, "#top-tables tr", /^busy\d/);
    await shows(page, "#slow-list tr", /ms.*dynamodb PutItem [0-9A-F]{32}.*busy.*node at 127/);
    assert.equal(await page.evaluate(() => window.wasRun), undefined);
    await picture(page, "activity");
    await page.setViewportSize({ width: 380, height: 700 });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= 380));
    await page.selectOption("#activity-order", "throttled");
    await shows(page, "#top-keys", "No throttled requests");
  });

  pageTest("clients: a caching client is listed with its leases", async (page) => {
    const TableName = "leased";
    await createTable(TableName, "kind");
    await page.goto(`${OPEN}/console/#clients`);
    await until(async () => {
      await dynamodb("GetItem", { TableName, Key: { id: { S: "a" } }, ConsistentRead: true });
      return /ring-\w+@.*[0-9a-f]{16}ok[1-9]/.test(await page.textContent("#client-list"));
    });
    await picture(page, "clients");
    await page.setViewportSize({ width: 380, height: 700 });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= 380));
  });

  pageTest("activity: a key is hidden from a user who may not read it", async (page) => {
    const [program, ...words] = secured.ringctl;
    const env = { ...process.env, ...secured.environment };
    for (const [user, shown] of [["root", "salariesone of the salaries"], ["watcher", "salarieshidden"]]) {
      await page.goto("about:blank");
      await signIn(page, secured.users[user]);
      await page.click("nav >> text=Activity");
      await until(() => {
        execFileSync(program, [...words, "get", "salaries", '{"id": "one of the salaries"}'], { env });
        return contains(page, "#top-keys", shown);
      });
    }
    assert.ok(!await contains(page, "#activity", "one of the"));
  });
}

export function testSearchAndPlainJson() {
  pageTest("a rare filter fills one page, and the editor takes plain JSON", async (page) => {
    const TableName = "sparse";
    await createTable(TableName, "kind");
    for (let batch = 0; batch < 12; ++batch) {
      const puts = Array.from({ length: 25 },
        (_, i) => ({ PutRequest: { Item: { id: { S: `${batch}-${i}` }, rank: { S: String(i) } } } }));
      await dynamodb("BatchWriteItem", { RequestItems: { [TableName]: puts } });
    }
    await page.goto(`${OPEN}/console/#items/${TableName}`);
    const form = page.locator("#search-form");
    await press(form, "Add a filter");
    await enter(form, { "Filter attribute": "rank", "Filter value": "7" });
    await press(form, "Search");
    await shows(page, "#result-count", /^12 items\s*$/);

    const digits = "1234567890123456789012345678901234567";
    await press(page, "Create item");
    await enter(dialogOf(page), { Value: "plain" });
    await press(dialogOf(page), "Add an attribute");
    await submit(page, { Attribute: "m", Type: "M", Value: `{"a": [${digits}, "1 \\"x\\"", true, null]}` });
    const { Item } = await dynamodb("GetItem", { TableName, Key: { id: { S: "plain" } }, ConsistentRead: true });
    assert.deepEqual(Item.m, { M: { a: { L: [{ N: digits }, { S: '1 "x"' }, { BOOL: true }, { NULL: true }] } } });
  });
}
