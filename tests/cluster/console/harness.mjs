// The browser, the clusters' settings and the steps that the console's tests share.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import http from "node:http";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { launch } from "./browser.mjs";

export const { port, otherSitePort, redisPort, pids, ringctl, backups, secured, hook, gateway, peer, spareNode } =
  JSON.parse(process.env.SETTINGS);
export const OPEN = `http://127.0.0.1:${port}`;
const WAIT_MAX_MS = 60_000;
const TEST_MAX_MS = 420_000; // Some calls of the browser have no limit of their own.
export const MARKUP = `<img src=x onerror="window.wasRun=true"><script>window.wasRun=true</script>`;

export const browser = await launch();

/** Declares a test with a page of its own. An uncaught error or a violation of the security policy fails it. */
export function pageTest(name, body, options = {}) {
  test(name, { timeout: TEST_MAX_MS }, async (running) => {
    const context = await browser.newContext({ ignoreHTTPSErrors: true, ...options });
    running.after(() => context.close(), { timeout: WAIT_MAX_MS });
    context.setDefaultTimeout(WAIT_MAX_MS);
    const page = await context.newPage();
    const errors = [];
    page.on("pageerror", (error) => errors.push(error.message));
    page.on("console", (line) => /Content Security Policy|Trusted/.test(line.text()) && errors.push(line.text()));
    try {
      await body(page);
      assert.deepEqual(errors, []);
    } catch (error) {
      console.log(`The page shows: ${await page.innerText("body")}\n${errors.join("\n")}`);
      throw error;
    }
  });
}

export const shows = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor();

/** Sends a request to the open cluster with exactly these headers, as an SDK would. */
export function request(method, path, headers, body = "") {
  return new Promise((resolve, reject) => {
    http.request(OPEN + path, { method, headers }, async (response) => {
      let text = "";
      for await (const chunk of response.setEncoding("utf8")) text += chunk;
      resolve({ status: response.statusCode, headers: response.headers, text });
    }).on("error", reject).end(body);
  });
}

/** Runs ringctl on the open cluster. */
export const control = (...words) =>
  execFileSync(ringctl[0], [...ringctl.slice(1), ...words], { stdio: "pipe" }).toString();

export const target = (operation) => ({ "x-amz-target": `DynamoDB_20120810.${operation}` });

export async function dynamodb(operation, input) {
  const { status, text } = await request("POST", "/", target(operation), JSON.stringify(input));
  assert.equal(status, 200, text);
  return JSON.parse(text);
}

export const put = (TableName, Item) => dynamodb("PutItem", { TableName, Item });

export const redis = (...lines) =>
  execFileSync("redis-cli", ["-p", `${redisPort}`], { input: lines.join("\n") }).toString();

export async function putAll(TableName, items) {
  for (let i = 0; i < items.length; i += 25) {
    let RequestItems = { [TableName]: items.slice(i, i + 25).map((Item) => ({ PutRequest: { Item } })) };
    while (RequestItems?.[TableName]) {
      RequestItems = (await dynamodb("BatchWriteItem", { RequestItems })).UnprocessedItems;
    }
  }
}

/** Lets `change` alter the open cluster's answers to a call: an operation of DynamoDB, or the end of a path. */
export function alter(page, call, change) {
  return page.route(`${OPEN}/**`, async (route) => {
    const sent = route.request();
    if (!(sent.headers()["x-amz-target"] ?? sent.url()).endsWith(call)) return route.fallback();
    const { status, text } = await request("POST", new URL(sent.url()).pathname, sent.headers(), sent.postData() ?? "");
    const json = JSON.parse(text);
    if (status === 200) change(json);
    return route.fulfill({ status, json });
  });
}

export async function until(condition, waitMaxMs = WAIT_MAX_MS) {
  for (const deadline = Date.now() + waitMaxMs; !(await condition()); await sleep(100)) {
    assert.ok(Date.now() < deadline, `not in time: ${condition}`);
  }
}

export const isActive = async (TableName) =>
  (await dynamodb("DescribeTable", { TableName })).Table.TableStatus === "ACTIVE";

export async function createTable(TableName, indexed, AttributeType = "S") {
  const key = (AttributeName) => [{ AttributeName, KeyType: "HASH" }];
  await dynamodb("CreateTable", {
    TableName, BillingMode: "PAY_PER_REQUEST", KeySchema: key("id"),
    AttributeDefinitions: ["id", indexed].map((AttributeName) => ({ AttributeName, AttributeType })),
    GlobalSecondaryIndexes: [{ IndexName: "second", KeySchema: key(indexed), Projection: { ProjectionType: "ALL" } }],
  });
  await until(() => isActive(TableName));
}

export async function runStatement(page, statement) {
  await page.locator("#partiql[open]").waitFor();
  await page.fill("#statement", statement);
  await page.click("#run");
}

export async function signIn(page, { key_id: keyId, secret, token }, fragment = "") {
  await page.goto(`${secured.url}/console/#${fragment}`);
  await page.fill("#key-id", keyId);
  await page.fill("#secret", secret);
  await page.fill("#token", token);
  await page.click("#login button");
}

/** Opens a page of the secured cluster as one of its users. */
export async function openAs(page, name, fragment = "") {
  await page.goto("about:blank");
  await signIn(page, secured.users[name], fragment);
  await page.locator("#sign-out").waitFor();
}

/** Runs ringctl on the secured cluster, as root. */
export function securedControl(...words) {
  const [program, ...options] = secured.ringctl;
  return execFileSync(program, [...options, ...words], { env: { ...process.env, ...secured.environment } }).toString();
}

export const auditEvents = (...filters) => JSON.parse(securedControl("--output", "json", "audit", ...filters)).Records;

export const press = (scope, name) => scope.getByRole("button", { name, exact: true }).first().click();
export const dialogOf = (page) => page.locator("dialog.question");

/** Sets the controls with these labels, in order. Of several with one label, it takes the last. */
export async function enter(scope, values) {
  for (const [label, value] of Object.entries(values)) {
    const control = scope.getByLabel(label, { exact: true }).last();
    const isSelect = await control.evaluate((each) => each.tagName === "SELECT");
    await (isSelect ? control.selectOption(value) : control.fill(value));
  }
}

/** Fills the open dialog and submits it. Without `refusal` it must close, and with one it must show that text. */
export async function submit(page, values = {}, refusal = undefined) {
  const dialog = dialogOf(page);
  await enter(dialog, values);
  await dialog.locator("button.primary").click();
  await (refusal ? shows(dialog, ".alarm:visible", refusal) : dialog.waitFor({ state: "detached" }));
}

/** Saves a picture if the variable SCREENSHOTS names a folder. */
export async function picture(page, name) {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });
}
