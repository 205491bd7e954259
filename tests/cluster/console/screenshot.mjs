// Runs a small shop's traffic for some minutes and then takes a picture of the overview. `screenshot` starts it.

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { launch } from "./browser.mjs";

const [url, path] = process.argv.slice(2);
const KEYS = { products: ["sku"], orders: ["customer", "placed"], sessions: ["token"] };
const PRODUCTS = 400;

async function call(operation, input) {
  const headers = { "x-amz-target": `DynamoDB_20120810.${operation}` };
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(input) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

// Low numbers are drawn more often, so some items are hot.
const draw = (count) => Math.floor(count * Math.random() ** 4);
const put = (TableName, values) => call("PutItem", {
  TableName, Item: Object.fromEntries(Object.entries(values).map(([name, value]) => [name, { S: String(value) }])),
});
const putProduct = (number) =>
  put("products", { sku: `sku-${number}`, title: `Record ${number}`, cover: randomBytes(6000).toString("base64") });
const listOrders = (customer) => call("Query", {
  TableName: "orders", KeyConditionExpression: "customer = :c", ExpressionAttributeValues: { ":c": { S: customer } },
});

function visit() {
  const choice = Math.random();
  if (choice < 0.55) return call("GetItem", { TableName: "products", Key: { sku: { S: `sku-${draw(PRODUCTS)}` } } });
  if (choice < 0.85) return listOrders(`customer-${draw(900)}`);
  if (choice < 0.86) return putProduct(draw(PRODUCTS));
  if (choice < 0.93) return put("sessions", { token: `session-${draw(5000)}`, cart: `sku-${draw(PRODUCTS)}` });
  return put("orders", { customer: `customer-${draw(900)}`, placed: new Date().toISOString(), total: draw(200) });
}

for (const [TableName, key] of Object.entries(KEYS)) {
  await call("CreateTable", {
    TableName, BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: key.map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
    KeySchema: key.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? "HASH" : "RANGE" })),
  });
  while ((await call("DescribeTable", { TableName })).Table.TableStatus !== "ACTIVE") await sleep(100);
}
for (let number = 0; number < PRODUCTS; ++number) await putProduct(number);

let isRunning = true;
const visitors = Array.from({ length: 6 }, async () => {
  while (isRunning) await Promise.all([visit(), sleep(16 + 5 * Math.sin(Date.now() / 6000))]);
});
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1280, height: 1000 } });
await sleep(150_000);
await page.goto(`${url}/console/`);
await page.locator("#rate", { hasText: /All gateways \d/ }).waitFor();
const nodes = await page.locator(".card:has(#nodes)").boundingBox();
await page.screenshot({ path, fullPage: true, clip: { x: 0, y: 0, width: 1280, height: nodes.y + nodes.height + 13 } });
isRunning = false;
await Promise.all([...visitors, browser.close()]);
