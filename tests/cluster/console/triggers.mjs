// Tests the Triggers page.

import assert from "node:assert/strict";
import http from "node:http";
import {
  auditEvents, control, hook, MARKUP, OPEN, pageTest, picture, press, request, secured, shows, signIn, submit, until,
} from "./harness.mjs";

export function testTriggers() {
  pageTest("a trigger shows its lag and its last error as text, and is paused and resumed", async (page) => {
    let isBroken = true;
    const server = http.createServer((_, response) => response.writeHead(isBroken ? 500 : 200).end(MARKUP));
    server.listen(Number(new URL(hook).port), "127.0.0.1");
    try {
      await page.goto(`${OPEN}/console/#triggers`);
      await shows(page, "#trigger-list", "There are no triggers.");
      control("table", "create", "photos", "--key", "id:S", "--stream", "new-image");
      control("trigger", "create", "thumbnails", "--table", "photos", "--url", hook);
      control("put", "photos", '{"id": "a"}');
      await shows(page, "#trigger-list tr", /^thumbnailsphotos.*retrying[1-9]\d*\.\d s.*HTTP status 500: <img src=x/);
      assert.equal(await page.locator("main img, main script").count(), 0);
      await picture(page, "triggers");
      await press(page, "Pause");
      await submit(page);
      await shows(page, "#trigger-list tr", /paused–0/);
      assert.match(control("trigger", "list"), /thumbnails.*paused/);
      isBroken = false;
      await press(page, "Resume");
      await submit(page);
      await shows(page, "#trigger-list tr", /running0\.0 s1/);
      assert.equal((await request("POST", "/console/DeleteTrigger", {}, "{}")).status, 400);
      control("trigger", "delete", "thumbnails");
      control("table", "delete", "photos");
    } finally {
      server.close();
      server.closeAllConnections();
    }
  });

  pageTest("the calls on triggers obey policies and are audited", async (page) => {
    const openAs = async (name) => {
      await page.goto("about:blank");
      await signIn(page, secured.users[name]);
      await page.click("nav >> text=Triggers");
    };
    await openAs("watcher");
    await shows(page, "#error", /Access denied.*lambda:ListEventSourceMappings/);
    await openAs("pauser");
    await press(page, "Pause");
    await submit(page);
    await press(page, "Resume");
    await submit(page, {}, /Access denied.*dynamodb:DescribeStream/);
    await openAs("root");
    await press(page, "Resume");
    await submit(page);
    await shows(page, "#trigger-list tr", /^guardedevents.*running/);
    await until(() => auditEvents("--event", "UpdateEventSourceMapping").map((each) => Boolean(each.errorCode))
      .sort().join() === "false,false,true");
  });
}
