// The Items page, which runs scans, queries, vector searches and PartiQL statements.

import { describeTable, dynamodb, isWriteStatement, listTables } from "./api.js";
import { element, find, formatCount, formatTime, note, table } from "./dom.js";
import { button, offer, Pager, reporting, show } from "./forms.js";
import { createItem, deleteItem, editItem } from "./item_editor.js";
import { clearCount, offerCount } from "./match_count.js";
import { formatValue, jsonLines } from "./notation.js";
import { ifAllowed, keepFresh } from "./page.js";
import { searchFields } from "./search_form.js";
import { findSimilar, vectorIndexesOf } from "./similar.js";
import { storedNotation, storedText } from "./text.js";

/**
 * @typedef {{S?: string, N?: string, B?: string, BOOL?: boolean, NULL?: true, SS?: string[], NS?: string[],
 *   BS?: string[], L?: Value[], M?: {[name: string]: Value}}} Value
 * @typedef {Record<string, Value>} Item
 * @typedef {import("./tables.js").Table} Table
 * @typedef {object} Search
 * @property {(start: unknown) => Promise<{items: Item[], next: unknown}>} read Reads the page at a position.
 * @property {Table} [described] A statement does not know its table, so its items cannot be edited.
 * @property {boolean} [isWrite]
 * @property {WeakMap<Item, number>} [scores] A vector search has a score for each item.
 */

const REFRESH_MS = 5000; // Only the list of tables is read again, because a search takes read capacity.
const PAGE_ITEMS = 50;
const READS_PER_PAGE_MAX = 200; // A filter drops items, so one page can need many reads.
const COLUMNS_MAX = 40;
const CELL_CHARACTERS_MAX = 200;

const statement = find("statement", HTMLTextAreaElement);
const tableChoice = find("item-table", HTMLSelectElement);
const results = find("results", HTMLElement);
const run = find("run", HTMLButtonElement);
/** @type {Pager<unknown>} */
const pager = new Pager("previous-page", "next-page");
const searchForm = find("search-form", HTMLFormElement);
let newestRun = 0;
/** @type {{name?: string, index?: string}} */
let opened = {};
let needsForm = false;
/** The page's next refresh is to run `reload`. A search of the user's takes its place. */
let needsItems = false;
/** When the read of the shown items began, by performance.now(). @type {number | undefined} */
let itemsReadMs;
/** Repeats the last search that has succeeded. @type {() => Promise<void>} */
let reload = async () => {};

function showChange() {
  clearCount();
  return reload();
}

/** @param {Item} item */
const showItem = (item) => show("Item in DynamoDB JSON", element("pre", "", ...jsonLines(item)));

/** @param {Value} value */
const valueCell = (value) => (value.S !== undefined ? storedText(value.S, CELL_CHARACTERS_MAX)
  : element("code", "", storedNotation(formatValue(value), CELL_CHARACTERS_MAX)));

/** @param {Item[]} items @param {Search} search @param {string} empty */
function itemTable(items, { described, scores }, empty) {
  const keyNames = described?.KeySchema.map((part) => part.AttributeName) ?? [];
  const names = [...new Set([...keyNames, ...items.flatMap(Object.keys)])];
  /** @type {[import("./dom.js").Content, (item: Item) => import("./dom.js").Content][]} */
  const columns = names.slice(0, COLUMNS_MAX).map((name) =>
    [storedText(name), (item) => (Object.hasOwn(item, name) ? valueCell(item[name]) : "")]);
  if (scores) columns.unshift(["Score", (item) => String(Number(scores.get(item)?.toPrecision(6)))]);
  /** A match comes without its vector, but is known to have one. @param {Item} item */
  const similar = (item) => (described && (scores || vectorIndexesOf(described, item).length > 0)
    ? button("Find similar", () => findSimilar(described, item, showPage)) : "");
  const actions = (/** @type {Item} */ item) => element("span", "", button("View", () => showItem(item)),
    described ? button("Edit", () => editItem(described, item, showChange)) : "",
    described ? button("Delete", () => deleteItem(described, item, showChange)) : "", similar(item));
  const omitted = `These are ${COLUMNS_MAX} of ${names.length} attributes. View shows all of an item.`;
  return [names.length > COLUMNS_MAX ? note(omitted) : "", table(items, [["", actions], ...columns], empty)];
}

function hideResults() {
  results.hidden = true;
  itemsReadMs = undefined;
  pager.clear();
}

/**
 * A new search hides the old results. A search that turns its pages keeps them until the next ones have come.
 * @param {Search} search @param {unknown[]} [pages] the positions of all pages up to the one to show
 */
async function showPage(search, pages) {
  const thisRun = ++newestRun;
  const starts = pages ?? [undefined];
  const focused = document.activeElement;
  const readAt = `read at ${formatTime(Date.now() / 1000)}`;
  const startedMs = performance.now();
  if (!pages) hideResults();
  let { items, next } = await search.read(starts.at(-1));
  for (let calls = 1; calls < READS_PER_PAGE_MAX && next && items.length < PAGE_ITEMS; ++calls) {
    if (thisRun !== newestRun) return;
    const more = await search.read(next);
    items = [...items, ...more.items];
    next = more.next;
  }
  if (thisRun !== newestRun) return;
  if (!search.isWrite) {
    reload = () => showPage(search, starts);
    itemsReadMs = startedMs;
  }
  find("result-count", HTMLElement).replaceChildren(search.isWrite ? "Done" : `${formatCount(items.length, "item")} `,
    element("span", "muted", next || starts.length > 1 ? `on page ${starts.length}` : ""));
  find("result-time", HTMLElement)
    .replaceChildren(...search.isWrite ? [] : [readAt, " ", button("Read again", reload)]);
  const empty = search.isWrite ? "The statement was executed."
    : next ? "No item has matched so far. The next page continues the search."
      : starts.length > 1 ? "There are no more items." : "No item was found.";
  find("item-list", HTMLElement).replaceChildren(...itemTable(items, search, empty));
  pager.show(starts, next, (wanted) => showPage(search, wanted));
  results.hidden = false;
  if (results.contains(focused)) (focused === pager.next && next ? pager.next : results).focus({ preventScroll: true });
}

/** @param {string} Statement */
function execute(Statement) {
  const isWrite = isWriteStatement(Statement);
  if (isWrite) clearCount();
  const read = async (/** @type {unknown} */ NextToken) => {
    const page = await dynamodb("ExecuteStatement", { Statement, NextToken, Limit: isWrite ? undefined : PAGE_ITEMS });
    return { items: page.Items ?? [], next: page.NextToken };
  };
  return showPage({ read, isWrite });
}

/** Returns the handler of a form with which the user searches. @param {() => Promise<void>} search */
const searching = (search) => reporting(() => {
  needsItems = false;
  return search();
});

/** Shows the form for scans and queries, and returns its first search. @param {Table} described */
function openSearch(described) {
  const fields = searchFields(described, opened.index);
  /** @returns {Search} */
  const chosenSearch = () => {
    const { operation, request } = fields.read();
    const read = async (/** @type {unknown} */ ExclusiveStartKey) => {
      const page = await dynamodb(operation, { ...request, ExclusiveStartKey, Limit: PAGE_ITEMS });
      return { items: page.Items, next: page.LastEvaluatedKey };
    };
    return { read, described };
  };
  find("search-fields", HTMLElement).replaceChildren(...fields.content);
  searchForm.onsubmit = searching(() => showPage(chosenSearch()));
  offerCount(fields.read);
  find("create-item", HTMLButtonElement).onclick = reporting(() => createItem(described, showChange));
  searchForm.hidden = false;
  return chosenSearch();
}

const selectAll = () => `SELECT * FROM "${opened.name}"${opened.index ? `."${opened.index}"` : ""}`;

/** A user who may not describe the table can still run statements. @param {string} name */
async function openTable(name) {
  const described = await ifAllowed("DescribeTable", () => describeTable(name));
  if (!described) find("partiql", HTMLDetailsElement).open = true;
  const first = described && openSearch(described);
  needsForm = false;
  if (itemsReadMs === undefined) reload = () => (first ? showPage(first) : execute(selectAll()));
}

keepFresh("items", async () => {
  const names = await ifAllowed("ListTables", listTables) ?? [];
  offer(tableChoice, "Choose a table…", names, opened.name ?? "");
  tableChoice.hidden = names.length === 0;
  const visit = opened;
  if (needsForm && visit.name) await openTable(visit.name);
  if (needsItems) await reload();
  if (visit === opened) needsItems = false;
  return REFRESH_MS;
}, {
  whenAsked() {
    needsItems ||= itemsReadMs !== undefined;
    clearCount();
  },
  requestedMs: () => itemsReadMs,
});

/**
 * Prepares the page, which reads the first items if it is given a table. A link on any site can choose the names, so
 * the caller must have checked that they cannot change the statement.
 * @param {string} [name] @param {string} [index]
 */
export function openItems(name, index) {
  ++newestRun;
  opened = { name, index };
  needsForm = needsItems = Boolean(name);
  searchForm.hidden = true;
  hideResults();
  clearCount();
  find("partiql", HTMLDetailsElement).open = !name;
  if (name) statement.value = selectAll();
}

tableChoice.onchange = () => { location.hash = `items/${tableChoice.value}`; };
find("statement-form", HTMLFormElement).onsubmit = searching(() => execute(statement.value));
statement.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey) && !event.repeat) run.click();
});
