// Tests the Buckets page and the Locks page.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  alter, control, dynamodb, MARKUP, OPEN, openAs, pageTest, picture, press, ringctl, securedControl, shows,
} from "./harness.mjs";

const column = (page, list, title) => page.locator(`${list} td[data-title=${title}]`).allTextContents();

export function testKeyValue() {
  pageTest("buckets of both kinds show their live keys and values as text", async (page) => {
    control("kv", "put", "hashed", MARKUP, "grün");
    control("kv", "put", "ordered", "web/1", MARKUP, "--ordered", "--ttl-s", "3600");
    const put = (key, attributes) =>
      dynamodb("PutItem", { TableName: "ordered", Item: { bucket: { S: "keys" }, key: { S: key }, ...attributes } });
    await Promise.all([put("web/2", { value: { B: "/wBh" } }), put("web/3", { value: { N: "7" } }),
      put("web/5", { value: { L: [{ BOOL: true }] } }),
      put("web/4", { value: { S: "gone" }, expires: { N: String(Math.floor(Date.now() / 1000) - 60) } }),
      ...Array.from({ length: 60 }, (_, i) => put(`db/${100 + i}`, { value: { S: "x".repeat(300) } }))]);

    await page.goto(`${OPEN}/console/#tables/hashed`);
    await page.click("text=Browse keys");
    await shows(page, "#bucket-keys tr", `${MARKUP}grünnever`);
    assert.deepEqual(await page.locator("#bucket-name option").allTextContents(),
      ["Choose a bucket…", "hashed", "ordered"]);
    await page.selectOption("#bucket-name", "ordered");
    await shows(page, "#bucket-keys tr", "db/149");
    await press(page.locator("#bucket-keys"), "View");
    assert.equal(await page.textContent("#bucket-value pre"), "x".repeat(300));
    await page.click("#bucket-next");
    await shows(page, "#bucket-keys tr", "db/159");
    await page.fill("#bucket-prefix", "web/");
    await press(page.locator("#bucket-form"), "List keys");
    await shows(page, "#bucket-keys tr:first-child", "web/1");
    assert.deepEqual(await column(page, "#bucket-keys", "Value"), [MARKUP, "\\xff\\x00a", "7", "[true]"]);
    assert.equal(await page.locator("main img, main script").count(), 0);
    await picture(page, "buckets");
    await page.selectOption("#bucket-name", "hashed");
    await shows(page, "#bucket-keys tr", "grün");
    await page.goto(`${OPEN}/console/#buckets/music`);
    await shows(page, "#error", "music is not a bucket");
    for (const name of ["hashed", "ordered"]) control("table", "delete", name);
  });

  pageTest("buckets: the keys of several partitions come in order, by prefix and page by page", async (page) => {
    const keys = Array.from({ length: 70 }, (_, i) => `p/${100 + i}`);
    for (const key of ["a", "q"]) control("kv", "put", "spread", key, "outside");
    await Promise.all(keys.map((S) =>
      dynamodb("PutItem", { TableName: "spread", Item: { key: { S }, value: { S: `of ${S}` } } })));
    await page.goto(`${OPEN}/console/#buckets/spread`);
    await shows(page, "#bucket-keys tr", "p/148");
    assert.deepEqual(await column(page, "#bucket-keys", "Key"), ["a", ...keys.slice(0, 49)]);
    await page.fill("#bucket-prefix", "p/");
    await press(page.locator("#bucket-form"), "List keys");
    await shows(page, "#bucket-keys tr", "p/149");
    assert.deepEqual(await column(page, "#bucket-keys", "Key"), keys.slice(0, 50));
    await page.click("#bucket-next");
    await shows(page, "#bucket-keys tr", "p/169");
    assert.deepEqual(await column(page, "#bucket-keys", "Value"), keys.slice(50).map((key) => `of ${key}`));

    // A cluster before version 14 has no pages, and answers in this way.
    await alter(page, "/ListBucket", (answer) => { answer.NeedsScan = true; answer.Items = []; });
    await page.fill("#bucket-prefix", "p/11");
    await press(page.locator("#bucket-form"), "List keys");
    await shows(page, "#bucket-keys tr", "p/110");
    assert.deepEqual((await column(page, "#bucket-keys", "Key")).sort(), keys.slice(10, 20));
    control("table", "delete", "spread");
  });

  pageTest("buckets: only a user who may describe the tables is told that there is none", async (page) => {
    await openAs(page, "namer", "buckets");
    await shows(page, "#bucket-keys", "You may not describe some tables");
    await openAs(page, "root", "buckets");
    await shows(page, "#bucket-keys", "No bucket was found. ringctl kv put BUCKET KEY VALUE creates one.");
  });

  pageTest("buckets: a page of keys needs its caller's own permission", async (page) => {
    securedControl("kv", "put", "private", "k", "secret");
    const list = () => page.evaluate(() => import("/console/api.js")
      .then(({ itemCall }) => itemCall("ListBucket", { TableName: "private" }))
      .then(({ Items }) => atob(Items[0].value.B), (error) => error.type));
    await openAs(page, "namer", "buckets");
    assert.equal(await list(), "AccessDeniedException");
    await openAs(page, "editor", "buckets/private");
    await shows(page, "#bucket-keys tr", "ksecret");
    assert.equal(await list(), "secret");
    securedControl("table", "delete", "private");
  });

  pageTest("a lock shows its holder, and its waiters in their order", async (page) => {
    const claim = (name) => spawn(ringctl[0], [...ringctl.slice(1), "lock", MARKUP, "--", "cat"],
      { env: { ...process.env, RINGLEADER_CLIENT_NAME: name } });
    await page.goto(`${OPEN}/console/#locks`);
    await shows(page, "#lock-list", "No lock is held.");
    const claims = [];
    try {
      // A name keeps its letters and loses its control characters. Its cut at 128 bytes splits no character.
      const names = [["Jürgen@büro"], ["max@web2"],
        [`a\x1b\u009b\u202e!${"ü".repeat(70)}`, `a???!${"ü".repeat(61)}since`]];
      for (const [name, shown = name] of names) {
        claims.push(claim(name));
        await shows(page, "#lock-list", shown);
      }
      assert.match(control("locks", "list"), /Jürgen@büro/);
      assert.deepEqual(await column(page, "#lock-list", "Lock"), [MARKUP]);
      await shows(page, "#lock-list tr", /heldJürgen@bürosince.*max@web2since.*üsince/);
      await picture(page, "locks");
      claims[0].stdin.end();
      await shows(page, "#lock-list td[data-title=Holder]", "max@web2");
    } finally {
      for (const each of claims) each.stdin.end();
    }
    await shows(page, "#lock-list", "No lock is held.");
  });
}
