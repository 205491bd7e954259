// Tests that the pages tell their user what has happened, and keep their controls within reach.

import assert from "node:assert/strict";
import {
  alter, control, createTable, dialogOf, OPEN, openAs, pageTest, picture, press, put, putAll, redis,
  securedControl, shows, submit, until,
} from "./harness.mjs";

const LONG = "a-long-name-".repeat(20);
const TRIGGER = {
  definition: { name: LONG.slice(0, 64), table: LONG, url: `http://127.0.0.1/${LONG}` }, state: "retrying", alarm: "",
  lagMs: "0", progress: { delivered: "0", errors: "0", discarded: "0", lastError: "It has failed. ".repeat(20) },
};

function testEditing() {
  pageTest("guidance: a page whose script was not fetched asks for a reload", async (page) => {
    await page.route("**/tables.js", (route) => route.abort());
    await page.goto(`${OPEN}/console/`);
    await shows(page, "#loading", "reload the page");
    await page.unrouteAll();
    await page.reload();
    await shows(page, "#caller", "Open cluster");
    assert.equal(await page.locator("#loading").count(), 0);
  });

  pageTest("guidance: a save is reported although the next read fails, and Refresh reads the items", async (page) => {
    await createTable("notes", "kind");
    const wide = Object.fromEntries(Array.from({ length: 60 }, (_, i) => [`a${i}`, { N: "1" }]));
    await put("notes", { id: { S: "one" }, ...wide });
    await page.clock.install();
    await page.goto(`${OPEN}/console/#items/notes`);
    await shows(page, "#item-list", "These are 40 of 61 attributes.");
    await press(page, "Create item");
    await page.route(`${OPEN}/`, (route) =>
      (route.request().headers()["x-amz-target"].endsWith("Scan") ? route.abort() : route.continue()));
    await submit(page, { Value: "two" });
    await shows(page, "#action-error", "The change was made, but this page does not show it yet.");
    await picture(page, "saved");
    await page.unrouteAll();
    // The list of tables is read every 5 s, which must not count for the items.
    await Promise.all([page.waitForResponse(`${OPEN}/`), page.clock.fastForward(600_000)]);
    await page.locator("#items:not(.stale)").waitFor();
    await shows(page, "#age", /^Updated \d+ min ago/);
    await page.click("#refresh");
    await shows(page, "#result-count", "2 items");
  });

  pageTest("guidance: the editor names a wrong attribute, and asks before it discards edits", async (page) => {
    await createTable("drafts", "kind");
    await put("drafts", { id: { S: "one" } });
    await page.goto(`${OPEN}/console/#items/drafts`);
    await press(page, "Edit");
    await press(dialogOf(page), "Add an attribute");
    for (const [Type, Value] of [["N", "1".repeat(39)], ["B", "A"], ["SS", '<<"a", "a">>'], ["L", "[1e-131]"]]) {
      await submit(page, { Attribute: `of${Type}`, Type, Value }, `The value of of${Type} is not valid`);
    }
    await submit(page, { Attribute: "equal", Type: "NS", Value: "<<1, 1.0>>" }, /duplicates\. Check equal\.$/);
    for (const answer of ["dismiss", "dismiss", "accept"]) {
      assert.ok(await dialogOf(page).isVisible());
      await Promise.all([page.waitForEvent("dialog").then((each) => each[answer]()), page.keyboard.press("Escape")]);
    }
    await dialogOf(page).waitFor({ state: "detached" });
  });
}

function testNames() {
  pageTest("guidance: a user who may not list the tables opens one by its name", async (page) => {
    await openAs(page, "editor", "jobs");
    for (const name of ["Backups", "Buckets", "Tables", "Items"]) {
      await page.click(`nav >> text=${name}`);
      await page.locator(`#${name.toLowerCase()}`).waitFor();
      await page.fill("#typed-table", "pets");
      await press(page.locator("#table-by-name"), "Open");
      await until(async () => await page.title() === `pets · ${name} · Ringleader`);
    }
    await shows(page, "#item-list", "one of the pets");
    await picture(page, "table-by-name");
    await page.click("nav >> text=Jobs");
    await page.locator("#table-by-name").waitFor({ state: "hidden" });
  });

  pageTest("guidance: an invalid name is explained in the words of its form", async (page) => {
    await page.goto(`${OPEN}/console/#tables`);
    await press(page, "Create table");
    await submit(page, { "Table name": "my table", "Partition key": "id" }, /^The table name "my table" is not valid/);
    await submit(page, { "Table name": "mine", "Partition key": "k".repeat(256) },
      /^Invalid request: The attribute name .*must have a length of at most 255\./);
    await press(dialogOf(page), "Cancel");
    await page.click("nav >> text=Backups");
    await press(page, "Create schedule");
    await submit(page, { "Schedule name": "x" }, /^The schedule name "x" is not valid. Use 3 to 255 characters/);
  });
}

function testLists() {
  pageTest("guidance: each quick click turns a page", async (page) => {
    await createTable("many", "kind");
    await putAll("many", Array.from({ length: 310 }, (_, i) => ({ id: { S: `${i}` } })));
    await page.goto(`${OPEN}/console/#items/many`);
    await page.click("#next-page", { clickCount: 5 });
    await shows(page, "#result-count", "on page 6");
    await page.click("#next-page", { clickCount: 3 });
    await shows(page, "#result-count", "10 items on page 7");
  });

  pageTest("guidance: buckets and Redis turn back, and keep their prefix through a reload", async (page) => {
    const keys = ["other", ...Array.from({ length: 150 }, (_, i) => `a b/${i}`)];
    control("kv", "put", "paged", "other", "1");
    await putAll("paged", keys.map((S) => ({ key: { S }, value: { S: "1" } })));
    redis("SELECT 5", `MSET ${keys.map((key) => `"${key}" 1`).join(" ")}`);
    for (const [kind, path] of [["bucket", "buckets/paged"], ["redis", "redis?database=5"]]) {
      const listed = () => page.locator(`#${kind}-keys td[data-title=Key]`).allTextContents();
      await page.goto(`${OPEN}/console/#${path}`);
      await shows(page, `#${kind}-keys`, "a b/");
      await page.fill(`#${kind}-prefix`, "a b/");
      await press(page.locator(`#${kind}-form`), "List keys");
      await page.reload();
      await shows(page, `#${kind}-keys`, "a b/");
      assert.equal(await page.inputValue(`#${kind}-prefix`), "a b/");
      const first = await listed();
      await page.click(`#${kind}-next`);
      await until(async () => (await listed())[0] !== first[0]);
      await picture(page, `${kind}-pages`);
      await page.click(`#${kind}-previous`);
      await until(async () => `${await listed()}` === `${first}`);
    }
    control("table", "delete", "paged");
  });

  pageTest("guidance: long texts leave the buttons in view, and a dialog returns the focus", async (page) => {
    let delivered = 0;
    await alter(page, "/ListTriggers", (answer) => {
      answer.triggers = [{ ...TRIGGER, progress: { ...TRIGGER.progress, delivered: `${delivered}` } }];
    });
    await page.goto(`${OPEN}/console/#triggers`);
    const { x, width } = await page.getByRole("button", { name: "Pause" }).boundingBox();
    assert.ok(x + width <= page.viewportSize().width, `the button ends at ${x + width}`);
    await picture(page, "long-texts");
    await press(page, "Pause");
    delivered = 7;
    await shows(page, "#trigger-list [data-title=Delivered]", "7");
    await press(dialogOf(page), "Cancel");
    await shows(page, "#trigger-list button:focus", "Pause");
  });

  pageTest("guidance: on a phone, a tap selects a partition and the charts have three labels", async (page) => {
    await page.goto(`${OPEN}/console/`);
    await shows(page, "#ring-center", "partitions");
    const { width } = await page.locator("#ring-drawing").boundingBox();
    await page.tap("#ring-drawing", { position: { x: 0.92 * width, y: 0.45 * width } });
    await shows(page, "#ring-center", /^Partition \d/);
    await until(() => page.evaluate(() =>
      Chart.getChart(document.querySelector("canvas")).scales.x.ticks.filter(({ label }) => label).length === 3));
    await page.locator("#charts").scrollIntoViewIfNeeded();
    await picture(page, "phone");
  }, { viewport: { width: 390, height: 900 }, hasTouch: true });
}

function testJobs() {
  pageTest("guidance: a restore shows its progress, and a job's error its time", async (page) => {
    const job = { kind: "KIND_RESTORE", table: "music", alarm: "", createdUs: "1", progressUs: "0", progress: 0.4 };
    await alter(page, "/ListJobs", (answer) => {
      answer.jobs = [{ ...job, id: "1", state: "STATE_FAILED", error: "no space", endedUs: "1593600000000000" },
        { ...job, id: "2", state: "STATE_RUNNING", error: "no answer", endedUs: "0" }];
    });
    await alter(page, ".DescribeTable", ({ Table }) =>
      Object.assign(Table, { TableStatus: "CREATING", RestoreSummary: { RestoreInProgress: true } }));
    await page.goto(`${OPEN}/console/#tables/music`);
    await shows(page, "#table-details", "being restored by the job 2, which is 40% done");
    await picture(page, "restoring");
    await page.click("text=job 2");
    await shows(page, "#job-list tr", /failed.*2020.*: no space/);
    await shows(page, "#job-list tr", /running.*No alarm now\. An earlier error was: no answer/);
  });

  pageTest("guidance: a cluster's backup is deleted as a whole, among the warnings of backups only", async (page) => {
    await alter(page, "/cluster", (cluster) => {
      cluster.warnings = ["trigger t: it fails", "the backup of table t is not advancing: no space (job 12)"];
    });
    await page.goto(`${OPEN}/console/#backups`);
    await shows(page, "#backup-warnings", /^the backup of table t[^]*12\)$/);

    securedControl("backup", "create", "--all", "--name", "whole");
    const rows = page.locator("#backup-list tr", { hasText: /^whole/ });
    for (const [user, refusal] of [["keeper", /Access denied.*BackUpCluster/], ["root", undefined]]) {
      await openAs(page, user, "backups");
      await shows(page, "#backup-list tr", /^wholewhole clusteravailable/);
      await press(rows.filter({ hasText: /^wholepets/ }), "Restore");
      await submit(page, { "New table": "pets" }, /^Table already exists: pets/);
      await press(dialogOf(page), "Cancel");
      assert.equal(await rows.getByRole("button", { name: "Delete" }).count(), 1);
      await press(rows, "Delete");
      await submit(page, { "Type whole to confirm": "whole" }, refusal);
    }
    await until(async () => await rows.count() === 0);
  });
}

export function testGuidance() {
  testEditing();
  testNames();
  testLists();
  testJobs();
}
