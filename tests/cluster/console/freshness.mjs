// Tests that each page says what is so: its age, the figures that it does not know, and the exact text of a value.

import assert from "node:assert/strict";
import {
  alter, auditEvents, control, createTable, dialogOf, dynamodb, enter, OPEN, openAs, pageTest, picture, press, put,
  redis, request, secured, securedControl, shows, until,
} from "./harness.mjs";

const PAGES = ["overview", "partitions", "activity", "clients", "tables", "items/music", "buckets", "locks", "redis",
  "backups", "jobs", "triggers", "regions"];

const isFresh = (page) => page.locator("section:visible:not(.stale)").waitFor();

function testAge() {
  pageTest("age: every page is marked within 5 s of a hung server, and recovers", async (page) => {
    await page.clock.install();
    // The answers are held in the page, so that none of them can arrive after the moment of the hang.
    await page.addInitScript(() => {
      const send = fetch;
      window.fetch = async (...request) => {
        const response = await send(...request);
        const text = await response.text();
        await window.hang;
        return Object.assign(response, { text: async () => text });
      };
    });
    for (const path of PAGES) {
      const name = path.split("/")[0];
      await page.goto(`${OPEN}/console/#${path}`);
      await page.locator(`#${name}:visible:not(.stale)`).waitFor();
      await page.evaluate(() => { window.hang = new Promise((end) => { window.endHang = end; }); });
      await page.clock.runFor(5000);
      await picture(page, `old-${name}`);
      assert.equal(await page.locator(`#${name}.old`).count(), 1, name);
      const colored = await page.locator(`#${name} :is(.good, table)`).evaluateAll((all) => all.filter((each) => {
        while (each && getComputedStyle(each).filter === "none") each = each.parentElement;
        return !each;
      }).map((each) => each.textContent));
      assert.deepEqual(colored, [], `${name} shows these as current`);
      assert.match(await page.textContent("#error"), /This page is old.*does not answer/);
      await page.evaluate(() => window.endHang());
      await isFresh(page);
    }
  });

  pageTest("age: a page that is opened without a server claims nothing, and fills when it returns", async (page) => {
    await page.goto(`${OPEN}/console/#jobs`);
    await isFresh(page);
    for (const [name, filled] of [["buckets", "#bucket-keys > *"], ["backups", "#backup-table option:text('music')"],
      ["items/music", "#item-list tr"]]) {
      await page.route("**", (route) => route.abort());
      await page.goto(`${OPEN}/console/#${name}`);
      await shows(page, "#error", "does not answer");
      assert.equal(await page.locator(filled).count(), 0);
      await page.unrouteAll();
      await page.locator(filled).first().waitFor({ state: "attached" });
      await page.locator("#error").waitFor({ state: "hidden" });
    }
  });

  pageTest("age: the lists of tables follow the cluster", async (page) => {
    for (const [name, list] of [["tables", "#table-list"], ["items", "#item-table"]]) {
      await page.goto(`${OPEN}/console/#${name}`);
      await shows(page, list, "music");
      await createTable(`late-${name}`, "kind");
      await shows(page, list, `late-${name}`);
    }
  });

  pageTest("age: a part that the user may not read is asked for once, and the rest stays fresh", async (page) => {
    await openAs(page, "editor", "tables/pets");
    await shows(page, "#table-details", /pets active.*Expiry attributeunknown/);
    await shows(page, "#table-list", /Access denied.*ListTables/);
    const sent = [];
    page.on("request", (each) => each.method() === "POST" && sent.push(each.headers()["x-amz-target"]));
    await until(() => sent.length >= 3);
    assert.deepEqual([...new Set(sent)], ["DynamoDB_20120810.DescribeTable"]);
    await isFresh(page);
    await until(() => auditEvents("--user", "editor", "--errors", "--event", "DescribeTimeToLive").length === 1);
  });

  pageTest("age: a deactivated key makes the Items page old, from the time of its items", async (page) => {
    await page.clock.install();
    await openAs(page, "leaver", "items/pets");
    await shows(page, "#item-list", "one of the pets");
    const [, time] = /read at (.*) Read again/.exec(await page.textContent("#result-time"));
    await Promise.all([page.waitForResponse(`${secured.url}/`), page.clock.fastForward(600_000)]);
    await isFresh(page);
    securedControl("iam", "update-access-key", "--user-name", "leaver", "--access-key-id", secured.users.leaver.key_id,
      "--status", "Inactive");
    await until(async () => {
      await page.clock.fastForward(5000);
      return (await page.textContent("#error")).includes("does not accept this access key");
    });
    await Promise.all([page.waitForResponse(`${secured.url}/`), page.click("#refresh")]);
    await shows(page, "#error", `it is from ${time}. The cluster does not accept this access key.`);
  });

  pageTest("age: the Items page follows a new index, and a table that is created again", async (page) => {
    control("table", "create", "reborn", "--key", "id:S");
    await put("reborn", { id: { S: "old" } });
    await page.goto(`${OPEN}/console/#items/reborn`);
    await shows(page, "#item-list", "old");
    const form = page.locator("#search-form");
    await enter(form, { "Operation": "Query", "id (S)": "typed" });
    const KeySchema = [{ AttributeName: "kind", KeyType: "HASH" }];
    await dynamodb("UpdateTable", {
      TableName: "reborn", AttributeDefinitions: [{ AttributeName: "kind", AttributeType: "S" }],
      GlobalSecondaryIndexUpdates:
        [{ Create: { IndexName: "late", KeySchema, Projection: { ProjectionType: "ALL" } } }],
    });
    await page.click("#refresh");
    await form.locator("option", { hasText: "late" }).waitFor({ state: "attached" });
    assert.equal(await form.getByLabel("id (S)").inputValue(), "typed");
    control("table", "delete", "reborn");
    control("table", "create", "reborn", "--key", "serial:N");
    await page.click("#refresh");
    await shows(page, "#results:visible #result-count", "0 items");
    await press(page, "Create item");
    assert.equal(await dialogOf(page).getByLabel("Attribute", { exact: true }).inputValue(), "serial");
    control("table", "delete", "reborn");
  });

  pageTest("age: the stream view replaces an expired iterator, and shows a change in a long value", async (page) => {
    control("table", "create", "essays", "--key", "id:S", "--stream", "new-and-old-images");
    const essay = (end) => put("essays", { id: { S: "one" }, text: { S: "x".repeat(900) + end } });
    await page.goto(`${OPEN}/console/#stream/essays`);
    await shows(page, "#change-list", "Waiting for changes.");
    for (const [end, rows] of [["first", 1], ["second", 2]]) {
      // Every iterator that the page has asked with until the write counts as expired.
      const expired = new Set();
      let isWritten = false;
      await page.route(`${OPEN}/`, (route) => {
        const { ShardIterator } = route.request().postDataJSON();
        if (ShardIterator && !isWritten) expired.add(ShardIterator);
        return !expired.has(ShardIterator) ? route.continue()
          : route.fulfill({ status: 400, json: { __type: "#ExpiredIteratorException", message: "Iterator expired" } });
      });
      await shows(page, "#error", "Iterator expired");
      await essay(end);
      isWritten = true;
      await page.locator("#error").waitFor({ state: "hidden" });
      await until(async () => await page.locator("#change-list tbody tr").count() === rows);
      await page.unrouteAll();
    }
    await shows(page, "#change-list tr", /modify.*xfirst".*xsecond"/);
    await picture(page, "stream-change");
    control("table", "delete", "essays");
  });
}

function testFigures() {
  pageTest("figures: tolerated failures, unknown sizes, and the ring by keyboard", async (page) => {
    await page.goto(`${OPEN}/console/`);
    await shows(page, "#tiles", /Nodes up\d of \d1 more failure toleratedCoordinators up3 of 31 more failure/);
    await page.locator("#ring-drawing").press("ArrowRight");
    await shows(page, "#ring-center", /^Partition \d+Led by/);
    const cluster = JSON.parse((await request("POST", "/console/cluster", {})).text);
    Object.assign(cluster.partitions[0], { state: "no quorum", bytes: 0, reads: 0, writes: 0 });
    cluster.alarms = ["Run `ringctl status`."];
    await page.route("**/console/cluster", (route) => route.fulfill({ json: cluster }));
    await shows(page, "#alarms", "Run ringctl status.");
    await page.click("nav >> text=Partitions");
    await shows(page, "#partition-list tr", /no quorum.*\d–––/);
    await createTable("uncounted", "kind");
    await page.click("nav >> text=Tables");
    await shows(page, "#table-list tr", /^uncountedactiveid \(S\)–1––/);
  });

  pageTest("figures: servers that tolerate too few failures are not healthy, and a dead node leads nothing",
    async (page) => {
      let change;
      await alter(page, "/cluster", (cluster) => {
        Object.assign(cluster, { alarms: [], warnings: [], tolerance: { nodes: 1, coordinators: 1 } });
        change?.(cluster);
      });
      await page.goto(`${OPEN}/console/`);
      await shows(page, "#tiles", "StatusHealthy");
      for (const kind of ["coordinators", "nodes"]) {
        change = (cluster) => {
          cluster.tolerance[kind] = 0;
          for (const each of cluster[kind]) each.alive = true;
        };
        await page.click("#refresh");
        await shows(page, "#tiles", new RegExp(`StatusDegraded.*${kind} upAt most \\d of \\d0 more failures`, "i"));
      }
      change = (cluster) => {
        cluster.alarms = ["Node 1 has disconnected."];
        cluster.nodes[0].alive = false;
        for (const each of cluster.partitions) each.leader = cluster.nodes[0].id;
      };
      await page.click("nav >> text=Partitions");
      await shows(page, "#partition-alarms", "Node 1 has disconnected.");
      assert.match((await page.locator("#partition-list td[data-title=Leader]").allTextContents()).join(""), /^–+$/);
    });

  pageTest("figures: expired fields, dead waiters and other tables are not shown as what they are not", async (page) => {
    redis("SELECT 2", "HSET cart kept 1 gone 2", "HSET ended gone 2", "HPEXPIRE cart 200 FIELDS 1 gone",
      "HPEXPIRE ended 200 FIELDS 1 gone");
    await page.goto(`${OPEN}/console/#redis`);
    await page.selectOption("#redis-database", "2");
    await press(page.locator("#redis-keys tr", { hasText: "cart" }), "View");
    await shows(page, "#redis-value", /hash of 1 element\s*FieldValuekept1$/);
    await page.locator("#redis-keys tr", { hasText: "ended" }).waitFor({ state: "detached" });

    control("table", "create", "own-locks", "--key", "name:S");
    const waiter = (S, ms) =>
      ({ M: { client: { S }, since_ms: { N: "1" }, renewed_ms: { N: `${ms}` }, period_ms: { N: "600000" } } });
    for (const [N, client, renewed] of [["1", "dead", 1], ["2", "alive", Date.now()]]) {
      await put("own-locks", { name: { S: `ringleader:place:${N}:a` }, ticket: { N }, waiter: waiter(client, renewed) });
    }
    await page.goto(`${OPEN}/console/#locks/own-locks`);
    await shows(page, "#lock-list [data-title=Waiters]", /^alive/);
    await page.goto(`${OPEN}/console/#locks/music`);
    await shows(page, "#error", "music is not a table of locks");

    control("table", "create", "objects", "--key", "bucket:S", "--sort", "key:S");
    await put("objects", { bucket: { S: "photos" }, key: { S: "a.jpg" }, value: { S: "a" } });
    await page.goto(`${OPEN}/console/#buckets/objects`);
    await shows(page, "#error", "objects is not a bucket");
    assert.doesNotMatch(await page.textContent("#bucket-name"), /objects/);
    for (const name of ["own-locks", "objects"]) control("table", "delete", name);
  });
}

function testText() {
  pageTest("text: different values never look alike, and a long one keeps its script", async (page) => {
    const texts = ["a b", "a\nb", "a  b", "a b ", "a\tb", "a\rb", "a\u0001b", "a\u0002b", "a\\x01b", "a\u00a0b"];
    await createTable("alike", "kind");
    await Promise.all(texts.map((S) => put("alike", { id: { S } })));
    await page.goto(`${OPEN}/console/#items/alike`);
    await shows(page, "#result-count", `${texts.length} items`);
    const looks = await page.locator("#item-list td .text").evaluateAll((all) => all.map((each) =>
      `${each.offsetWidth} ${each.offsetHeight} ${each.innerText} ${each.childElementCount}`));
    assert.equal(new Set(looks).size, texts.length, looks.join("\n"));
    await picture(page, "text");

    redis("SELECT 3", `SET long ${"語".repeat(2000)}`, 'SET yaml "a:\\n  b: 1\\n\\xff語"');
    await page.goto(`${OPEN}/console/#redis`);
    await page.selectOption("#redis-database", "3");
    for (const [key, text] of [["long", "語".repeat(1365)], ["yaml", "a:\n  b: 1\n\\xff語"]]) {
      await press(page.locator("#redis-keys tr", { hasText: key }), "View");
      await shows(page, "#redis-value:visible h2", key);
      assert.equal(await page.innerText("#redis-value td .text"), text);
    }
    await picture(page, "redis-text");
  });
}

export function testFreshness() {
  testAge();
  testFigures();
  testText();
}
