// The Items page, which runs PartiQL statements.

import { dynamodb, listTables } from "./api.js";
import { button, element, find, formatCount, reporting, table } from "./dom.js";

/**
 * @typedef {{S?: string, N?: string, B?: string, BOOL?: boolean, NULL?: true, SS?: string[], NS?: string[],
 *   BS?: string[], L?: Value[], M?: {[name: string]: Value}}} Value
 * @typedef {Record<string, Value>} Item
 */

const PAGE_ITEMS = 50;
const EMPTY_PAGES_MAX = 20; // A filter can empty a page. One click follows so many of them.
const COLUMNS_MAX = 40;
const CELL_CHARACTERS_MAX = 200;

const statement = find("statement", HTMLTextAreaElement);
const tableChoice = find("item-table", HTMLSelectElement);
const results = find("results", HTMLElement);
const run = find("run", HTMLButtonElement);
const nextPage = find("next-page", HTMLButtonElement);
let newestRun = 0;

/**
 * Returns a value in PartiQL's notation. Numbers stay text, which keeps all 38 digits.
 * @param {Value} value @returns {string}
 */
function literal(value) {
  const quote = (/** @type {string} */ text) => `'${text.replaceAll("'", "''")}'`;
  const binary = (/** @type {string} */ base64) => `base64:${base64}`;
  const members = value.SS?.map(quote) ?? value.NS ?? value.BS?.map(binary);
  if (members) return `<<${members.join(", ")}>>`;
  if (value.L) return `[${value.L.map(literal).join(", ")}]`;
  const entries = value.M && Object.entries(value.M).map(([name, each]) => `${quote(name)}: ${literal(each)}`);
  if (entries) return `{${entries.join(", ")}}`;
  if (value.S !== undefined) return quote(value.S);
  if (value.B !== undefined) return binary(value.B);
  return value.N ?? String(value.BOOL ?? "NULL");
}

/** @param {Item} item */
function showItem(item) {
  find("item-json", HTMLElement).textContent = JSON.stringify(item, null, 2);
  find("item-dialog", HTMLDialogElement).showModal();
}

/** @param {Item[]} items @param {string[]} keyNames come first @param {string} empty */
function itemTable(items, keyNames, empty) {
  const present = new Set(items.flatMap(Object.keys));
  const names = [...new Set([...keyNames.filter((name) => present.has(name)), ...present])].slice(0, COLUMNS_MAX);
  /** @type {[string, (item: Item) => import("./dom.js").Content][]} */
  const columns = names.map((name) => [name, (item) =>
    Object.hasOwn(item, name) ? (item[name].S ?? literal(item[name])).slice(0, CELL_CHARACTERS_MAX) : ""]);
  return table(items, [["", (item) => button("View", () => showItem(item))], ...columns], empty);
}

/** The key attributes of the table that was opened last. @type {string[]} */
let keyNames = [];

/** @param {string} Statement @param {string} [NextToken] */
async function execute(Statement, NextToken, pageNumber = 1) {
  const thisRun = ++newestRun;
  const isWrite = /^\s*(insert|update|delete)\b/i.test(Statement);
  results.hidden = run.disabled = true;
  try {
    /** @type {{Items?: Item[], NextToken?: string}} */
    let page = { NextToken };
    for (let calls = 0; calls === 0 || (calls < EMPTY_PAGES_MAX && page.NextToken && !page.Items?.length); ++calls) {
      page = await dynamodb("ExecuteStatement",
        { Statement, NextToken: page.NextToken, Limit: isWrite ? undefined : PAGE_ITEMS });
    }
    if (thisRun !== newestRun) return;
    const items = page.Items ?? [];
    find("result-count", HTMLElement).replaceChildren(isWrite ? "Done" : `${formatCount(items.length, "item")} `,
      element("span", "muted", page.NextToken || pageNumber > 1 ? `on page ${pageNumber}` : ""));
    const empty = isWrite ? "The statement was executed."
      : page.NextToken ? "No item has matched so far. The next page continues the search." : "There are no more items.";
    find("item-list", HTMLElement).replaceChildren(itemTable(items, keyNames, empty));
    nextPage.hidden = !page.NextToken;
    nextPage.onclick = reporting(() => execute(Statement, page.NextToken, pageNumber + 1));
    results.hidden = false;
  } finally {
    if (thisRun === newestRun) run.disabled = false;
  }
}

/**
 * Opens the page, and reads the first items if it is given a table. A link on any site can choose the names, so the
 * caller must have checked that they cannot change the statement.
 * @param {string} [name] @param {string} [index]
 */
export async function openItems(name, index) {
  // A user who may not list or describe tables can still run statements.
  const names = await listTables().catch(() => []);
  tableChoice.replaceChildren(new Option("Browse a table…", ""), ...names.map((each) => new Option(each)));
  tableChoice.hidden = names.length === 0;
  if (!name) return;
  tableChoice.value = name;
  /** @type {import("./tables.js").Table | undefined} */
  const described = (await dynamodb("DescribeTable", { TableName: name }).catch(() => undefined))?.Table;
  keyNames = described?.KeySchema.map((part) => part.AttributeName) ?? [];
  statement.value = `SELECT * FROM "${name}"${index ? `."${index}"` : ""}`;
  await execute(statement.value);
}

tableChoice.onchange = () => { location.hash = `items/${tableChoice.value}`; };
find("statement-form", HTMLFormElement).onsubmit = reporting(() => execute(statement.value));
statement.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey) && !event.repeat) run.click();
});
