// Tests the replicas of global tables and the Regions page. The consoles run in eu-west-1.

import assert from "node:assert/strict";
import {
  auditEvents, createTable, dialogOf, dynamodb, OPEN, openAs, pageTest, peer, picture, press, shows, submit,
  target, until,
} from "./harness.mjs";

const CONFIRMED = { "Type us-east-1 to confirm": "us-east-1" };

async function callPeer(operation, input) {
  return (await fetch(peer.url, { method: "POST", headers: target(operation), body: JSON.stringify(input) })).json();
}

async function protect(page) {
  await press(page.locator(".facts > div", { hasText: "Deletion protection" }), "Change");
  await submit(page);
  await shows(page, ".facts", "Deletion protectionenabled");
}

export function testRegions() {
  pageTest("a replica is added, shows its lag, error and alarm, and is removed", async (page) => {
    const TableName = "worldwide";
    const put = (id) => dynamodb("PutItem", { TableName, Item: { id: { S: id } } });
    const arrives = (id) => until(async () => (await callPeer("GetItem", { TableName, Key: { id: { S: id } } })).Item);
    await createTable(TableName, "kind");
    await put("first");
    await page.goto(`${OPEN}/console/#regions`);
    await shows(page, "#replica-list", "No table is being replicated.");
    await shows(page, "#region-list", /eu-west-1This clusterus-east-1127\.0\.0\.1:\d+/);
    await page.goto(`${OPEN}/console/#tables/${TableName}`);
    await press(page, "Add replica");
    await dialogOf(page).waitFor();
    await picture(page, "add-replica");
    await submit(page, { Region: "us-east-1" });
    await shows(page, "#table-details tr", /^us-east-1active/);
    await arrives("first");
    await protect(page);
    await picture(page, "replicas");
    await press(page, "Add replica");
    await shows(page, "#action-error", "There is no further region.");
    await page.keyboard.press("Escape");
    await page.click("text=Lag and errors");
    await shows(page, "#replica-list tr", /^worldwideus-east-1active\d+\.\d s$/);

    process.kill(peer.pid, "SIGSTOP");
    try {
      await put("second");
      await shows(page, "#replica-list tr", /(unreachable|silent)(, alarm)?[1-9]\d*\.\d s./);
      await page.locator("#replica-list .bad", { hasText: "alarm" }).waitFor({ timeout: 180_000 });
      await picture(page, "regions");
      await page.setViewportSize({ width: 380, height: 700 });
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= 380));
    } finally {
      process.kill(peer.pid, "SIGCONT");
    }
    await arrives("second");
    await shows(page, "#replica-list tr", /^worldwideus-east-1active\d+\.\d s$/);

    await page.getByRole("link", { name: TableName }).press("Enter");
    await page.getByRole("button", { name: "Remove replica" }).press("Enter");
    await picture(page, "remove-replica");
    await page.keyboard.type("us-east-1\n");
    await shows(page, "#table-details", "The table has no replicas in other regions.");
    await until(async () => !(await callPeer("ListTables", {})).TableNames.includes(TableName));
    assert.equal((await dynamodb("Scan", { TableName })).Count, 2);
  });

  pageTest("the calls on regions obey policies and are audited", async (page) => {
    await openAs(page, "keeper", "regions");
    await shows(page, "#error", /Access denied.*ringleader:ListRegions/);
    await openAs(page, "keeper", "tables/events");
    await press(page, "Add replica");
    await submit(page, { Region: "nowhere" }, /nowhere/);
    await submit(page, { Region: "us-east-1" });
    await shows(page, "#table-details tr", /^us-east-1active/);
    await protect(page);
    await press(page, "Remove replica");
    await submit(page, CONFIRMED, /Access denied.*DeleteTableReplica/);
    await openAs(page, "root", "stream/events");
    await shows(page, "#change-list", "Waiting for changes.");
    await page.click("nav >> text=Regions");
    await page.click("#replica-list >> text=events");
    await press(page, "Remove replica");
    await submit(page, CONFIRMED);
    await shows(page, "#table-details", "The table has no replicas in other regions.");

    const count = (...filters) => auditEvents(...filters).length;
    await until(() => count("--user", "keeper", "--errors", "--event", "ListRegions") === 2);
    await until(() => auditEvents("--event", "ListRegions").some((each) => !each.errorCode));
    const changes = () => JSON.stringify(auditEvents("--event", "UpdateTable").filter((each) => !each.errorCode));
    await until(() => changes().includes("Create us-east-1") && changes().includes("Delete us-east-1"));
    await until(() => JSON.stringify(auditEvents("--user", "keeper", "--errors")).includes("DeleteTableReplica"));
  });
}
