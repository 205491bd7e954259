// Tests that the editor stores what its user sees, and that dialogs and errors stay with their cause.

import assert from "node:assert/strict";
import {
  createTable, dialogOf, dynamodb, enter, OPEN, openAs, pageTest, picture, press, shows, submit, until,
} from "./harness.mjs";

const stored = async (TableName, id) =>
  (await dynamodb("GetItem", { TableName, Key: { id: { S: id } }, ConsistentRead: true })).Item;

async function openEditor(page, TableName, Item) {
  await createTable(TableName, "kind");
  await dynamodb("PutItem", { TableName, Item: { id: { S: "one" }, ...Item } });
  await page.goto(`${OPEN}/console/#items/${TableName}`);
  await press(page, "Edit");
  await dialogOf(page).waitFor();
}

/** Changes the text of the editor's last value, as a user who types into it would. */
async function retype(page, old, text) {
  const box = dialogOf(page).getByLabel("Value", { exact: true }).last();
  assert.ok((await box.inputValue()).includes(old), await box.inputValue());
  await box.fill((await box.inputValue()).replace(old, text));
}

function testValues() {
  pageTest("editor: a new member leaves the others of a map as they are", async (page) => {
    const M = {
      age: { N: "36" }, looksTyped: { M: { N: { S: "1" } } }, tags: { SS: ["a", "b>>"] }, raw: { BS: ["AAE="] },
      list: { L: [{ B: "/w==" }, { S: "base64:AA==" }, { NULL: true }, { NS: ["0.1234567890123456789012345678"] }] },
    };
    await openEditor(page, "people", { person: { M } });
    await retype(page, '"age": 36', '"age": 36, "age": 37');
    await submit(page, {}, 'two members named "age"');
    await retype(page, '"age": 37', '"city": "Paris"');
    await picture(page, "editor-map");
    await submit(page);
    assert.deepEqual((await stored("people", "one")).person.M, { ...M, city: { S: "Paris" } });
  });

  pageTest("editor: a changed string keeps its carriage returns", async (page) => {
    await openEditor(page, "letters", { text: { S: "Dear\r\nAda\u0000\u00a0" } });
    await retype(page, "Ada", "Grace");
    await submit(page);
    assert.equal((await stored("letters", "one")).text.S, "Dear\r\nGrace\u0000\u00a0");
  });

  pageTest("editor: a repeated save recognizes its own write, whose answer was lost", async (page) => {
    await openEditor(page, "lossy", { n: { N: "1" } });
    const loseAnswer = () => page.route("**/console/UpdateItem", (route) => route.fetch().then(() => route.abort()),
      { times: 1 });
    await loseAnswer();
    await submit(page, { Value: "2" }, "may or may not have been made");
    await submit(page);
    await shows(page, "#item-list td:last-child", /^2$/);
    await press(page, "Edit");
    await loseAnswer();
    await submit(page, { Value: "3" }, "may or may not have been made");
    await submit(page, { Value: "4" }, "may have been written");
    assert.equal((await stored("lossy", "one")).n.N, "3");
  });

  pageTest("editor: a save and a delete need the permissions of their own operations", async (page) => {
    await openAs(page, "editor", "items/pets");
    await press(page, "Delete");
    await submit(page, {}, /Access denied.*dynamodb:DeleteItem/);
    await press(dialogOf(page), "Cancel");
    await press(page, "Edit");
    await press(dialogOf(page), "Add an attribute");
    await submit(page, { Attribute: "kind", Value: "dog" });
    await shows(page, "#item-list", "one of the petsdog");
    await page.evaluate(() => { location.hash = "items/salaries"; });
    await press(page, "Edit");
    await shows(page, "#action-error", /Access denied.*dynamodb:GetItem/);
  });
}

function testDialogs() {
  pageTest("dialogs: a double click opens one, and Back closes it", async (page) => {
    await page.goto(`${OPEN}/console/#tables/music`);
    await page.click("#table-details >> text=Browse items");
    for (const name of ["Edit", "View"]) {
      await page.getByRole("button", { name }).first().dblclick();
      await page.locator("dialog").waitFor();
      assert.equal(await page.locator("dialog").count(), 1);
      await page.goBack();
      await page.locator("dialog").waitFor({ state: "detached" });
      assert.equal(await page.title(), "music · Tables · Ringleader");
      await page.click("#table-details >> text=Browse items");
    }
    // The read of an item is still under way when its page is left.
    let held;
    await page.route("**/console/GetItem", (route) => { held = route; });
    await press(page, "Edit");
    await until(() => held);
    await Promise.all([page.waitForEvent("requestfailed"), page.click("nav >> text=Jobs")]);
    await page.locator("#job-list > *").waitFor();
    assert.equal(await page.locator("dialog, #action-error:visible").count(), 0);
  });

  pageTest("dialogs: leaving an edit asks first, and a sent save cannot be discarded", async (page) => {
    const questions = [];
    let answer = "dismiss";
    page.on("dialog", (each) => each[answer]().then(() => questions.push(each.message() || each.type())));
    const asks = async (step, question) => {
      await step();
      await until(() => questions.length > 0);
      assert.deepEqual(questions.splice(0), [question]);
    };
    const back = () => page.evaluate(() => history.back());
    await page.goto(`${OPEN}/console/#jobs`);
    await openEditor(page, "guarded", { n: { N: "1" } });
    await press(dialogOf(page), "Remove");
    await asks(() => page.keyboard.press("Escape"), "Discard your changes?");
    await asks(() => page.evaluate(() => { setTimeout(() => location.reload()); }), "beforeunload");
    await asks(back, "Discard your changes?");
    await until(() => page.evaluate(() => location.hash === "#items/guarded"));

    let held;
    await page.route("**/console/UpdateItem", (route) => { held = route; });
    await press(dialogOf(page), "Save");
    await until(() => held);
    for (let i = 0; i < 3; ++i) await page.keyboard.press("Escape");
    await shows(dialogOf(page), ".alarm:visible", "cannot be withdrawn");
    await asks(back, "The request has been sent and cannot be withdrawn. Leave without its answer?");
    await held.continue();
    await dialogOf(page).waitFor({ state: "detached" });
    await page.locator("#item-list th", { hasText: /^n$/ }).waitFor({ state: "detached" });

    await press(page, "Edit");
    await press(dialogOf(page), "Add an attribute");
    answer = "accept";
    await asks(back, "Discard your changes?");
    await page.locator("#jobs").waitFor();
    await dialogOf(page).waitFor({ state: "detached" });
  });

  pageTest("dialogs: a failed page keeps the position, and the error is beside its button", async (page) => {
    await page.goto(`${OPEN}/console/#items/music`);
    await shows(page, "#result-count", "50 items on page 1");
    await page.route(`${OPEN}/`, (route) => (route.request().postData().includes("ExclusiveStartKey")
      ? route.abort() : route.continue()));
    await page.click("#next-page");
    await shows(page, "#action-error:visible", "does not answer");
    const [button, error] =
      await Promise.all(["#next-page", "#action-error"].map((id) => page.locator(id).boundingBox()));
    assert.ok(error.y > button.y && error.y < button.y + 60);
    await picture(page, "error");
    await page.unrouteAll();
    await page.click("#next-page");
    await shows(page, "#result-count", "on page 2");
  });

  pageTest("dialogs: an item is created under an empty query, and is found by its listed binary key", async (page) => {
    await createTable("binary", "kind", "B");
    await page.goto(`${OPEN}/console/#items/binary`);
    await shows(page, "#result-count", "0 items");
    const form = page.locator("#search-form");
    await enter(form, { Operation: "Query" });
    await press(page, "Create item");
    await submit(page, { Value: "AAE=" });
    await shows(page, "#result-count", "1 item");
    assert.ok(await page.isHidden("#action-error"));
    await enter(form, { "id (B)": await page.textContent("#item-list td[data-title=id]") });
    await press(form, "Search");
    await shows(page, "#results:visible", /1 item.*base64:AAE=/s);
  });

  pageTest("dialogs: a table's own link and a double click make one backup of it, in S3", async (page) => {
    await openAs(page, "root", "tables/salaries");
    await page.click("text=Back up or restore");
    await page.locator("#backup-list > *").waitFor();
    assert.equal(await page.inputValue("#backup-table"), "salaries");
    await page.fill("#backup-name", "once");
    let calls = 0;
    page.on("request", (sent) => { calls += /CreateBackup/.test(sent.headers()["x-amz-target"]); });
    await page.dblclick("text=Create backup");
    await shows(page, "#backup-list tr", /^oncesalariesavailable\d{4}-\S+\+09:00/);
    assert.equal(calls, 1);
    await press(page.locator("#backup-list tr", { hasText: "once" }), "Restore");
    await submit(page);
    await shows(page, "#table-details h2", "salaries-restored active");
    // The list follows the count of the restored items.
    await page.locator("#table-list tr", { hasText: "salaries-restored" })
      .locator("[data-title=Items]", { hasText: /^1$/ }).waitFor({ timeout: 240_000 });
    await page.click("nav >> text=Backups");
    await page.locator("#backup-table option", { hasText: "pets" }).waitFor({ state: "attached" });
    assert.equal(await page.inputValue("#backup-table"), "");
  }, { timezoneId: "Asia/Tokyo" });

  pageTest("dialogs: a user who may back up only one table does so in S3, and sees each refusal", async (page) => {
    await openAs(page, "saver", "backups/salaries");
    await shows(page, "#schedule-list", /Access denied.*ListJobs/);
    await page.locator("#backup-list > *").waitFor();
    await page.fill("#backup-name", "saved");
    await page.click("text=Create backup");
    await shows(page, "#action-error", /Access denied.*CreateBackup.*salaries/);
    await page.evaluate(() => { location.hash = "backups/pets"; });
    await until(async () => await page.inputValue("#backup-table") === "pets");
    await page.click("text=Create backup");
    await shows(page, "#backup-list tr", /^savedpetsavailable/);
    assert.equal(await page.locator("#backup-list tr", { hasText: "saved" }).count(), 1);
    await press(page.locator("#backup-list tr", { hasText: "saved" }), "Restore");
    await submit(page, {}, /Access denied.*RestoreTableFromBackup/);
  });
}

export function testEditor() {
  testValues();
  testDialogs();
}
