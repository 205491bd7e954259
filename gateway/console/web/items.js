// The Items page, which runs scans, queries, vector searches and PartiQL statements.

import { describeTable, dynamodb, isWriteStatement } from "./api.js";
import { element, find, formatCount, formatTime, note, table } from "./dom.js";
import { button, offer, Pager, reporting, show } from "./forms.js";
import { createItem, deleteItem, editItem } from "./item_editor.js";
import { clearCount, offerCount } from "./match_count.js";
import { formatValue, jsonLines } from "./notation.js";
import { ifAllowed, keepFresh, now, rememberSearch } from "./page.js";
import { searchFields } from "./search_form.js";
import { findSimilar, vectorIndexesOf } from "./similar.js";
import { tableNamesFor } from "./table_names.js";
import { indexesOf } from "./tables.js";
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
/**
 * The user's last search, as the browser's history keeps it. `created` tells a table from a later one of its name.
 * @typedef {{entries?: import("./search_form.js").Entries, created?: number, statement?: string}} Remembered
 */
/**
 * @typedef {object} Visit
 * @property {string} [name]
 * @property {string} [index]
 * @property {Remembered} remembered
 * @property {boolean} [isPrepared] The first search has been chosen.
 * @property {Table} [described] The description from which the form was built.
 * @property {ReturnType<typeof searchFields>} [fields]
 */

const REFRESH_MS = 5000; // The items are not read again, because a search takes read capacity.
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
/** @type {Visit} */
let opened = { remembered: {} };
/** The page's next refresh is to run `reload`. A search of the user's takes its place. */
let needsItems = false;
/** When the read of the shown items began. @type {import("./page.js").Moment | undefined} */
let itemsReadAt;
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
  itemsReadAt = undefined;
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
  const started = now();
  const readAt = `read at ${formatTime(started.time)}`;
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
    itemsReadAt = started;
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

/** Returns the search that the form describes. @param {ReturnType<typeof searchFields>} fields @returns {Search} */
function chosenSearch(fields) {
  const { operation, request } = fields.read();
  const read = async (/** @type {unknown} */ ExclusiveStartKey) => {
    const page = await dynamodb(operation, { ...request, ExclusiveStartKey, Limit: PAGE_ITEMS });
    return { items: page.Items, next: page.LastEvaluatedKey };
  };
  return { read, get described() { return opened.described; } };
}

/** Shows the form for scans and queries. @param {Table} described @param {Remembered["entries"]} entries */
function showForm(described, entries) {
  const fields = searchFields(described, opened.index, entries);
  Object.assign(opened, { described, fields });
  find("search-fields", HTMLElement).replaceChildren(...fields.content);
  searchForm.onsubmit = searching(() => {
    const search = chosenSearch(fields);
    rememberSearch({ entries: fields.entered(), created: described.CreationDateTime });
    return showPage(search);
  });
  offerCount(fields.read);
  find("create-item", HTMLButtonElement).onclick = reporting(() => createItem(described, showChange));
  searchForm.hidden = false;
}

/** Returns the parts of a description on which the form and the buttons of an item depend. @param {Table} described */
const shapeOf = (described) => JSON.stringify([...indexesOf(described), ...described.VectorIndexes ?? []]
  .map((index) => ({ ...index, ItemCount: 0, IndexSizeBytes: 0 })));

const selectAll = () => `SELECT * FROM "${opened.name}"${opened.index ? `."${opened.index}"` : ""}`;

/** Returns the search that the page runs when it opens. A remembered write is never repeated. */
function firstSearch() {
  const { name, fields, remembered: { statement: text } } = opened;
  if (text && !isWriteStatement(text)) return () => execute(text);
  const search = fields && chosenSearch(fields);
  return search ? () => showPage(search) : name ? () => execute(selectAll()) : async () => {};
}

/** Makes the form follow the table's description. @param {string} name */
async function followTable(name) {
  const described = await ifAllowed("DescribeTable", () => describeTable(name));
  const { described: before, fields, remembered, isPrepared } = opened;
  if (!described) {
    // A user who may not describe the table can still run statements.
    if (!isPrepared) find("partiql", HTMLDetailsElement).open = true;
  } else if (!before) {
    showForm(described, remembered.created === described.CreationDateTime ? remembered.entries : undefined);
  } else if (before.CreationDateTime !== described.CreationDateTime) {
    // The table has been created again, so the search and its results belong to another table.
    forgetResults();
    showForm(described, undefined);
    Object.assign(opened, { remembered: {}, isPrepared: false });
    needsItems = true;
  } else if (shapeOf(before) !== shapeOf(described)) {
    showForm(described, fields?.entered());
  }
}

function forgetResults() {
  ++newestRun;
  hideResults();
  clearCount();
}

keepFresh("items", async () => {
  const visit = opened;
  const names = await tableNamesFor("items") ?? [];
  offer(tableChoice, "Choose a table…", names, opened.name ?? "");
  tableChoice.hidden = names.length === 0;
  if (visit.name) await followTable(visit.name);
  if (visit !== opened) return REFRESH_MS;
  if (!visit.isPrepared && !itemsReadAt) reload = firstSearch();
  visit.isPrepared = true;
  if (needsItems) await reload();
  if (visit === opened) needsItems = false;
  return REFRESH_MS;
}, {
  whenAsked() {
    needsItems ||= itemsReadAt !== undefined;
    clearCount();
  },
  requestedAt: () => itemsReadAt,
});

/**
 * Prepares the page, which reads the first items if it is given a table. A link on any site can choose the names, so
 * the caller must have checked that they cannot change the statement.
 * @param {string} [name] @param {string} [index]
 */
export function openItems(name, index) {
  /** @type {Remembered} */
  const remembered = history.state ?? {};
  opened = { name, index, remembered };
  needsItems = Boolean(name || remembered.statement);
  searchForm.hidden = true;
  forgetResults();
  find("partiql", HTMLDetailsElement).open = !name || Boolean(remembered.statement);
  statement.value = remembered.statement ?? (name ? selectAll() : statement.value);
}

tableChoice.onchange = () => { location.hash = `items/${tableChoice.value}`; };
find("statement-form", HTMLFormElement).onsubmit = searching(() => {
  rememberSearch({ statement: statement.value });
  return execute(statement.value);
});
statement.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey) && !event.repeat) run.click();
});
