// Uses the console as a person would. `run` starts the clusters and passes their settings.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import http from "node:http";
import { test } from "node:test";
import { testActivity, testSearchAndPlainJson } from "./activity.mjs";
import { testChanges } from "./changes.mjs";
import { testEditor } from "./editor.mjs";
import { testFaithfulness } from "./faithfulness.mjs";
import { testFreshness } from "./freshness.mjs";
import {
  auditEvents, browser, createTable, dynamodb, gateway, isActive, MARKUP, OPEN, otherSitePort, pageTest, picture, pids,
  port, request, runStatement, secured, shows, signIn, submit, target, until,
} from "./harness.mjs";
import { testGuidance } from "./guidance.mjs";
import { testKeyValue } from "./key_value.mjs";
import { testRegions } from "./regions.mjs";
import { testTriggers } from "./triggers.mjs";
import { testVectors } from "./vectors.mjs";

const otherSite = http.createServer((_, response) => response.end("another site")).listen(otherSitePort, "127.0.0.1");

await Promise.all([createTable("music", "genre"), createTable("hostile", MARKUP)]);
await Promise.all(Array.from({ length: 60 }, (_, i) =>
  dynamodb("PutItem", { TableName: "music", Item: { id: { S: `song ${i}` }, genre: { S: "jazz" } } })));

pageTest("the overview shows the ring, the nodes and charts that follow the traffic", async (page) => {
  await page.goto(`${OPEN}/console`);
  await shows(page, "#ring-center", "4 partitions");
  await shows(page, "#tiles", /Nodes up3 of 3.*Coordinators up3 of 3/);
  assert.equal(await page.locator("#nodes tbody tr").count(), 3);
  await page.hover("#ring-drawing", { position: { x: 300, y: 75 } });
  await shows(page, "#ring-center", /Partition 1Led by node \d/);
  await shows(page, "#gateways tr", /^gateway-0ready/);
  await shows(page, "#round-trips", /coordinator 0.*\d\.\d \/ \d+\.\d/);
  await until(async () => {
    await dynamodb("GetItem", { TableName: "music", Key: { id: { S: "song 1" } } });
    // The gateway's cache answers that read, so the nodes need a write.
    await dynamodb("PutItem", { TableName: "music", Item: { id: { S: "song 2" }, genre: { S: "jazz" } } });
    return /All gateways [\d.]*[1-9].*Median [\d.]+ ms.*Node median [\d.]+ ms.*Gateways [1-9]/
      .test(await page.textContent("#charts"));
  });
  await picture(page, "overview");
});

pageTest("the charts open with the earlier requests of every gateway and protocol", async (page) => {
  const intervals = async () => JSON.parse((await request("POST", "/console/cluster", {})).text).traffic.intervals;
  const counts = async () => (await intervals()).map((each) => each.counts.requestsWithin.at(-1));
  await until(async () => (await counts()).at(-1) === 0);
  const quietMs = Date.now() - (await intervals()).at(-1).ageMs;
  const Key = { id: { S: "song 1" } };
  for (const each of [port, gateway.port]) {
    for (const operation of [...Array(20).fill("GetItem"), "DescribeTable"]) {
      const body = JSON.stringify({ TableName: "music", Key });
      assert.ok((await fetch(`http://127.0.0.1:${each}`, { method: "POST", headers: target(operation), body })).ok);
    }
  }
  execFileSync("redis-cli", ["-p", `${gateway.redisPort}`, "-r", "7", "PING"]);
  const sentMs = Date.now();
  await until(async () => Date.now() - (await intervals()).at(-1).ageMs > sentMs && (await counts()).at(-1) === 0);
  // The page asks once, and a gateway serves it that has seen only a part of the requests.
  let polls = 0;
  await page.route("**/console/cluster", (route) => (++polls === 1 ? route.continue() : undefined));
  await page.goto(`http://127.0.0.1:${gateway.port}/console/`);
  await shows(page, "#ring-center", "4 partitions");
  const points = await page.evaluate(() => Chart.getChart(document.querySelector("canvas")).data.datasets[0].data);
  const requests = points.filter(({ x }) => x > quietMs).reduce((sum, { y }) => sum + 5 * y, 0);
  assert.equal(Math.round(requests), 47);
});

pageTest("servers appear under their names", async (page) => {
  const cluster = JSON.parse((await request("POST", "/console/cluster", {})).text);
  cluster.nodes[0].name = "db-a";
  cluster.coordinators[0].name = "meta-a";
  await page.route("**/console/cluster", (route) => route.fulfill({ json: cluster }));
  await page.goto(`${OPEN}/console/`);
  await shows(page, "#nodes", /db-a \(id 1\)/);
  await shows(page, "#coordinators", /meta-a \(id 0\)/);
  await shows(page, "#ring-legend", /db-a/);
});

pageTest("the charts interpolate quantiles, and show no old value as current", async (page) => {
  const cluster = JSON.parse((await request("POST", "/console/cluster", {})).text);
  const counts = { requestsWithin: [25, 100, 100], cacheHits: 3, cacheMisses: 1, nodeRequestsWithin: [10, 10, 10],
    applicationHits: 19, applicationMisses: 1 };
  cluster.traffic = { intervalMs: 5000, boundsMs: [1, 4], intervals: [{ ageMs: 0, counts }] };
  await page.route("**/console/cluster", (route) => route.fulfill({ json: cluster }));
  await page.goto(`${OPEN}/console/`);
  await shows(page, "#charts", /All gateways 20\/s.*Median 2 ms99th percentile 4 msNode median 0.5 ms/);
  await shows(page, "#cache", "Applications 95%Gateways 75%");
  cluster.traffic.intervals[0].ageMs = 60_000;
  await shows(page, "#charts", /All gateways –.*Median –.*Applications –Gateways –/);
});

pageTest("4,096 partitions of unequal ranges are drawn and ranked", async (page) => {
  const cluster = JSON.parse((await request("POST", "/console/cluster", {})).text);
  // The first partition has half of the ring. The others are listed against token order.
  cluster.partitions = Array.from({ length: 4096 }, (_, i) => ({
    ...cluster.partitions[0], id: String(9000 + 3 * i), bytes: i * 1024, reads: i === 7 ? 5000 : 1, writes: 0,
    first: (i === 0 ? 0n : 2n ** 64n - BigInt(i) * (2n ** 63n / 4095n)).toString(16).padStart(16, "0"),
    moving: i === 2000 ? "from node 1 to node 2 (balance)" : "", state: "healthy",
  }));
  cluster.splits = [{ parent: "77", lower: "9000", upper: "9003", token: "8000000000000000", time: 1700000000 }];
  cluster.tables = [{ name: "music", bytes: 1, reads: 1234, writes: 56, throttled: 7 }];
  await page.route("**/console/cluster", (route) => route.fulfill({ json: cluster }));
  await page.goto(`${OPEN}/console/`);
  await shows(page, "#ring-center", "4,096 partitions1 moving");
  await page.hover("#ring-drawing", { position: { x: 300, y: 305 } });
  await shows(page, "#ring-center", "Partition 9000");
  await page.click("nav >> text=Partitions");
  await shows(page, "#partition-list tbody tr:first-child", /^15000.*from node 1 to node 2/);
  await shows(page, "#partition-list tbody tr:nth-child(2)", /^9000.*50%/);
  await page.selectOption("#partition-order", "load");
  await shows(page, "#partition-list tbody tr:first-child", /^9021.*5,000/);
  await shows(page, "#splits", "9000, 9003");
  await page.click("nav >> text=Tables");
  await shows(page, "#table-list tr", /^music.*1,234567/);
});

pageTest("a table shows its indexes, and its items come in pages", async (page) => {
  await page.goto(`${OPEN}/console/#tables`);
  await page.click("#table-list >> text=music");
  await shows(page, "#table-details", /second.*global.*genre \(S\)/);
  await page.click("#table-details >> text=Browse items");
  await shows(page, "#result-count", "50 items on page 1");
  await page.click("#next-page");
  await shows(page, "#result-count", "10 items on page 2");
  assert.ok(await page.isHidden("#next-page"));
  const second = await page.textContent("#item-list");
  await page.click("#previous-page");
  await shows(page, "#result-count", "50 items on page 1");
  assert.ok(await page.isHidden("#previous-page"));
  await page.click("#next-page");
  await shows(page, "#result-count", "10 items on page 2");
  assert.equal(await page.textContent("#item-list"), second);
});

pageTest("statements write, read and report their errors", async (page) => {
  const digits = "12345678901234567890123456789012345678";
  await page.goto(`${OPEN}/console/#items`);
  await runStatement(page, `INSERT INTO hostile VALUE {'id': 'né', 'n': ${digits}, 'm': {'a': [true, null, <<'b'>>]}}`);
  await shows(page, "#results", "The statement was executed.");
  await runStatement(page, "SELECT * FROM hostile WHERE id = 'né'");
  await shows(page, "#item-list", digits);
  await shows(page, "#item-list", '{"a": [true, null, <<"b">>]}');
  await runStatement(page, "-- an update\nFROM hostile WHERE id = 'né' SET n = 1");
  await shows(page, "#results", "The statement was executed.");
  await runStatement(page, "SELEKT");
  await shows(page, "#action-error", "Invalid request");
  assert.ok(await page.isHidden("#results"));
});

pageTest("markup in values and attribute names is shown as text", async (page) => {
  const Item = { id: { S: MARKUP }, [MARKUP]: { S: "indexed" }, constructor: { L: [{ S: MARKUP }] } };
  await dynamodb("PutItem", { TableName: "hostile", Item });
  await dynamodb("PutItem", { TableName: "hostile", Item: { id: { S: "without the attribute constructor" } } });
  await page.goto(`${OPEN}/console/#tables/hostile`);
  await shows(page, "#table-details", MARKUP);
  await page.click("#table-details >> text=Browse items");
  await shows(page, "#item-list th", MARKUP);
  await page.locator("#item-list tbody tr", { hasText: MARKUP }).getByText("View").click();
  assert.deepEqual(JSON.parse(await page.textContent("dialog pre")), Item);
  await page.keyboard.press("Escape");
  await page.locator("#item-list tbody tr", { hasText: MARKUP }).getByText("Edit").click();
  assert.equal(await page.locator("dialog.question textarea").first().inputValue(), MARKUP);
  assert.equal(await page.locator(":is(main, dialog) :is(img, script)").count(), 0);
  assert.equal(await page.evaluate(() => window.wasRun), undefined);
});

pageTest("a link cannot put text into a statement", async (page) => {
  const statements = [];
  page.on("request", (sent) => sent.postData()?.includes("Statement") && statements.push(sent.postData()));
  await page.goto(`${OPEN}/console/#items/music"WHERE"id"='1`);
  await shows(page, "#ring-center", "partitions");
  assert.deepEqual(statements, []);
});

pageTest("a backup is created, restored and deleted", async (page) => {
  await page.goto(`${OPEN}/console/#backups`);
  await page.selectOption("#backup-table", "music");
  await page.fill("#backup-name", "nightly");
  await page.click("text=Create backup");
  await page.click("#backup-list >> text=Restore");
  await submit(page);
  await shows(page, "#table-details h2", "music-restored");
  await until(() => isActive("music-restored"));
  assert.equal((await dynamodb("Scan", { TableName: "music-restored", ConsistentRead: true })).Count, 60);
  await page.click("nav >> text=Backups");
  await page.click("#backup-list >> text=Delete");
  await submit(page, { "Type nightly to confirm": "nightly" });
  await shows(page, "#backup-list", "There are no backups.");
});

test("the page forbids inline code, markup from strings and framing", async () => {
  const policy = (await request("GET", "/console/", {})).headers["content-security-policy"];
  assert.match(policy, /default-src 'none'; script-src 'self';.*frame-ancestors 'none'; require-trusted-types-for/);
  assert.equal((await request("GET", "/console/missing.js", {})).status, 404);
  assert.match((await request("GET", "/console/copyright", {})).text, /Chart.js Contributors/);
});

test("an open cluster serves the console only under trusted names, and SDKs under any", async () => {
  const names = { "localhost": 200, "[::1]:80": 200, "10.1.2.3:8000": 200, "Console.test:1": 200, "other.test": 403,
    "localhost.other.test": 403, "127.0.0.1.other.test:8000": 403, "console.test.other.test": 403 };
  for (const [host, status] of Object.entries(names)) {
    assert.equal((await request("GET", "/console/", { host })).status, status, host);
    assert.equal((await request("POST", "/console/cluster", { host })).status, status, host);
    assert.equal((await request("POST", "/", { host, ...target("ListTables") }, "{}")).status, 200, host);
  }
  for (const origin of ["null", "http://other.test", "http://127.0.0.1:1", `http://listed.test:${otherSitePort}`]) {
    assert.equal((await request("POST", "/console/cluster", { origin })).status, 403, origin);
  }
});

pageTest("pages of other sites and of rebound names reach neither the console nor the API", async (page) => {
  const statusOf = (url, headers) => page.evaluate(([url, headers]) =>
    fetch(url, { method: "POST", headers, body: "{}" }).then(({ status }) => status, () => "blocked"), [url, headers]);
  // After DNS rebinding, a foreign page has the coordinator's own port under its name.
  await page.goto(`http://other.test:${port}/`);
  assert.equal(await statusOf("/", target("ListTables")), 403);
  assert.equal(await statusOf("/console/cluster", {}), 403);
  await page.goto(`http://other.test:${otherSitePort}/`);
  assert.equal(await statusOf(OPEN, target("ListTables")), "blocked");
  await page.goto(`http://listed.test:${otherSitePort}/`);
  assert.equal(await statusOf(OPEN, target("ListTables")), 200);
  assert.equal(await statusOf(`${OPEN}/console/cluster`, {}), "blocked");
  await page.goto(`http://console.test:${port}/console/#tables`);
  await shows(page, "#table-list", "music");
});

pageTest("a secured cluster shows nothing without valid keys", async (page) => {
  await signIn(page, { ...secured.users.root, secret: "wrong" });
  await shows(page, "#action-error", "The secret access key does not belong to this access key ID.");
  await signIn(page, { ...secured.users.root, key_id: "AKIAMISTYPED00000000" });
  await shows(page, "#action-error", /^The cluster does not accept this access key. Its ID .* is mistyped/);
  assert.ok(await page.isHidden("nav"));
  for (const path of ["/console/cluster", "/console/session"]) {
    const answer = await page.evaluate(async (path) => (await fetch(path, { method: "POST" })).text(), path);
    assert.match(answer, /MissingAuthenticationToken/);
  }
});

pageTest("the secret is neither sent nor stored, and signing out forgets it", async (page) => {
  const sent = [];
  page.on("request", (each) => sent.push(each.url(), each.headers(), each.postData()));
  await signIn(page, secured.users.root);
  await shows(page, "#ring-center", "2 partitions");
  await shows(page, "#rate", /All gateways \d/);
  await page.goto(`${secured.url}/console/#items/salaries`);
  await shows(page, "#item-list", "one of the salaries");
  assert.ok(!JSON.stringify(sent).includes(secured.users.root.secret));
  assert.equal(await page.inputValue("#secret"), "");
  assert.equal(await page.evaluate(() => localStorage.length + sessionStorage.length + document.cookie.length), 0);
  await page.click("#sign-out");
  await shows(page, "#login", "Sign in");
  assert.doesNotMatch(await page.textContent("body"), /salaries/);
});

pageTest("a user can do only what the policies allow, and refusals are audited", async (page) => {
  await signIn(page, secured.users.reader);
  await shows(page, "#error", /Access denied.*ringleader:DescribeCluster/);
  await page.click("nav >> text=Items");
  await runStatement(page, "SELECT * FROM pets");
  await shows(page, "#item-list", "one of the pets");
  await runStatement(page, "SELECT * FROM salaries");
  await shows(page, "#action-error", /Access denied.*salaries/);
  await runStatement(page, "DELETE FROM pets WHERE id = 'one of the pets'");
  await shows(page, "#action-error", /Access denied.*PartiQLDelete/);
  await until(() => auditEvents("--user", "reader", "--errors", "--event", "DescribeCluster").length === 1);
  await until(() => auditEvents("--user", "reader", "--event", "ConsoleLogin").length === 1);
});

pageTest("temporary keys work with their session token", async (page) => {
  await signIn(page, secured.users.session);
  await shows(page, "#caller", "user/watcher");
  await shows(page, "#tiles", "Nodes up1 of 1");
  await page.click("nav >> text=Tables");
  await shows(page, "#table-list", /Access denied.*ListTables/);
});

testChanges();
testTriggers();
testVectors();
testKeyValue();
testRegions();
testActivity();
testSearchAndPlainJson();
testEditor();
testFreshness();
testFaithfulness();
testGuidance();

// This test ends the open cluster, so it comes last.
pageTest("the overview reports a lost node, a lost majority and a lost coordinator", async (page) => {
  await page.goto(`${OPEN}/console/`);
  await shows(page, "#ring-center", /[45] partitions/);
  process.kill(pids["node-2"], "SIGKILL");
  await shows(page, "#alarms", /Node \d at .* (has disconnected|is unresponsive)/);
  assert.match(await page.textContent("#nodes"), /unresponsive.*–––/);
  assert.doesNotMatch(await page.textContent("#tiles"), /Healthy partitions(\d) of \1/);
  for (const name of ["coordinator-1", "coordinator-2"]) process.kill(pids[name], "SIGKILL");
  await shows(page, "#alarms", "The metadata leader does not answer");
  await shows(page, "#rate", "All gateways –");
  assert.deepEqual([...new Set(await page.locator("#nodes .badge").allTextContents())], ["unknown"]);
  await picture(page, "outage");
  await shows(page, "#ring-center", /[45] partitions/);
  await page.click("nav >> text=Partitions");
  await shows(page, "#error", "The metadata leader does not answer");
  assert.equal(await page.textContent("#age"), "Not read yet");
  const leaders = await page.locator("#partitions.old td[data-title=Leader]").allTextContents();
  assert.deepEqual([...new Set(leaders)], ["unknown"]);
  await picture(page, "outage-partitions");
  await page.click("nav >> text=Overview");
  process.kill(pids["coordinator-0"], "SIGKILL");
  await shows(page, "#error", "does not answer");
  await shows(page, "#tiles", "StatusUnknown");
});

test.after(() => Promise.all([browser.close(), otherSite.close()]));
