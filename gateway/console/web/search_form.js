// The form that describes a Scan or a Query. Names and values reach expressions only as placeholders.

import { element } from "./dom.js";
import { field, input, plainButton, restoreValues, row, select, typedName, valuesIn } from "./forms.js";
import { readValue } from "./item_editor.js";
import { formatValue } from "./notation.js";
import { indexesOf } from "./tables.js";

/** @typedef {import("./tables.js").Table} Table @typedef {import("./items.js").Value} Value */
/** @typedef {{name: string, operator: string, readings: Value[][]}} Comparison Each reading has all operands. */
/** @typedef {{head: string[], keys: string[], filters: string[][]}} Entries The values of the form's controls. */

const PATH = /^[^.[\]]+(\.[^.[\]]+|\[\d+\])+$/;
const NEGATIONS = ["<>", "attribute_not_exists"];
const FILTER_TYPES = {
  AUTO: "Automatic", S: "String", QUOTED: "Quoted string", N: "Number", B: "Binary", BOOL: "Boolean",
};
const ORDERINGS = {
  "=": "=", "<": "<", "<=": "≤", ">": ">", ">=": "≥", BETWEEN: "between", begins_with: "begins with",
};
const FILTERS = {
  ...ORDERINGS, "<>": "≠", contains: "contains", attribute_exists: "exists", attribute_not_exists: "does not exist",
};

/**
 * Returns the operands in each type that they can have. The automatic type reads 300 as a string and as a number.
 * @param {string} type @param {string} operator @param {string[]} texts @returns {Value[][]}
 */
function readingsOf(type, operator, texts) {
  if (type !== "AUTO" || texts.length === 0) return [texts.map((text) => readValue(type, text))];
  const types = operator === "begins_with" ? ["S"]
    : ["=", "<>", "contains"].includes(operator) ? ["S", "N", "BOOL"] : ["S", "N"];
  const readings = types.flatMap((each) => {
    try {
      return readingsOf(each, operator, texts);
    } catch {
      return []; // The text is not of this type.
    }
  });
  // The server refuses a range whose bounds are reversed, as 5 and 10 are as strings.
  const ordered = readings.filter(([low, high]) =>
    !high || (low.N ? Number(low.N) <= Number(high.N) : String(low.S) <= String(high.S)));
  return ordered.length > 0 ? ordered : readings;
}

/** A name with a space at its end is most likely a slip, unless it is in quotes. @param {HTMLInputElement} control */
const attributeName = (control) =>
  (/^"(\s.*|.*\s)"$/.test(control.value) ? control.value.slice(1, -1) : typedName(control));

/** @param {string} label @param {Record<string, string>} operators */
function comparisonFields(label, operators) {
  const operator = select(operators);
  const operands = [input(), input()];
  const fields = [field(label, operands[0]), field("and", operands[1])];
  const arity = () => (operator.value === "BETWEEN" ? 2 : operator.value.startsWith("attribute_") ? 0 : 1);
  const showOperands = () => fields.forEach((each, i) => { each.hidden = i >= arity(); });
  operator.onchange = showOperands;
  showOperands();
  const filled = () => operands.slice(0, arity()).filter((each) => each.value);
  /** @param {string} name @param {string} type @returns {Comparison} */
  function read(name, type) {
    // A range with one empty bound is open at that end.
    const isOpen = arity() === 2 && filled().length === 1;
    const used = isOpen ? (operands[0].value ? ">=" : "<=") : operator.value;
    const texts = (isOpen ? filled() : operands.slice(0, arity())).map((each) => each.value);
    return { name, operator: used, readings: readingsOf(type, used, texts) };
  }
  return { content: [field("Comparison", operator), ...fields], read, isEmpty: () => filled().length === 0 };
}

/** @param {Table} described @param {import("./tables.js").KeySchema} schema */
function keyFields({ AttributeDefinitions }, schema) {
  const lastSortKey = schema.findLast((part) => part.KeyType === "RANGE");
  const parts = schema.map((part) => {
    const name = part.AttributeName;
    const type = AttributeDefinitions.find((each) => each.AttributeName === name)?.AttributeType ?? "S";
    const label = `${name === name.trim() ? name : formatValue({ S: name })} (${type})`;
    const fields = comparisonFields(label, part === lastSortKey ? ORDERINGS : { "=": "=" });
    fields.content[0].hidden = part !== lastSortKey;
    return { ...fields, read: () => (fields.isEmpty() && part.KeyType === "RANGE" ? [] : [fields.read(name, type)]) };
  });
  return { content: parts.flatMap((part) => part.content), read: () => parts.flatMap((part) => part.read()) };
}

/** @param {Comparison[]} keys @param {Comparison[]} filters */
function expressionsOf(keys, filters) {
  /** @type {[string, string][]} */
  const names = [];
  /** @type {[string, Value][]} */
  const values = [];
  const placeholder = (/** @type {string} */ name) => `#n${names.push([`#n${names.length}`, name]) - 1}`;
  /** @param {Comparison} comparison @param {boolean} mayBePath */
  function condition({ name, operator, readings }, mayBePath) {
    const subjects = [placeholder(name)];
    // A name such as addr.city is a path into a map, or the whole name of an attribute.
    if (mayBePath && PATH.test(name)) subjects.push(name.replace(/(?<=^|\.)[^.[]+/g, placeholder));
    const terms = readings.flatMap((given) => {
      const operands = given.map((value) => `:v${values.push([`:v${values.length}`, value]) - 1}`);
      return subjects.map((subject) => (/^[a-z]/.test(operator)
        ? `${operator}(${[subject, ...operands]})` : `${subject} ${operator} ${operands.join(" AND ")}`));
    });
    return terms.length === 1 ? terms[0] : `(${terms.join(NEGATIONS.includes(operator) ? " AND " : " OR ")})`;
  }
  return {
    KeyConditionExpression: keys.map((each) => condition(each, false)).join(" AND ") || undefined,
    FilterExpression: filters.map((each) => condition(each, true)).join(" AND ") || undefined,
    ExpressionAttributeNames: names.length ? Object.fromEntries(names) : undefined,
    ExpressionAttributeValues: values.length ? Object.fromEntries(values) : undefined,
  };
}

/**
 * A global index treats an attribute that it lacks as missing from every item, so a filter on that would mislead.
 * @param {Table} described @param {import("./tables.js").Index | undefined} index @param {Comparison[]} filters
 */
function checkProjected(described, index, filters) {
  if (!index?.IndexStatus || index.Projection.ProjectionType === "ALL") return;
  const projected = [...described.KeySchema, ...index.KeySchema].map((part) => part.AttributeName)
    .concat(index.Projection.NonKeyAttributes ?? []);
  const lacking = filters.find(({ name }) => !projected.includes(name) && !projected.includes(name.split(/[.[]/)[0]));
  if (lacking) {
    throw new Error(`The index ${index.IndexName} does not project ${lacking.name}. Search the table instead.`);
  }
}

function filterFields() {
  /** @type {Set<() => Comparison>} */
  const filters = new Set();
  const list = element("div", "stack");
  function add() {
    const name = input({ required: true });
    const type = select(FILTER_TYPES);
    const comparison = comparisonFields("Filter value", FILTERS);
    const read = () => comparison.read(attributeName(name), type.value);
    const view = row(field("Filter attribute", name), field("Filter type", type), ...comparison.content,
      plainButton("Remove", () => { filters.delete(read); view.remove(); }));
    filters.add(read);
    list.append(view);
    return view;
  }
  return { list, add, read: () => Array.from(filters, (filter) => filter()) };
}

/**
 * Returns the form, filled with `entries` unless their index no longer exists.
 * @param {Table} described @param {string} [indexName] @param {Entries} [entries]
 */
export function searchFields(described, indexName, entries) {
  const indexes = indexesOf(described);
  if (indexName && !indexes.some((each) => each.IndexName === indexName)) {
    throw new Error(`The table ${described.TableName} has no secondary index ${indexName}.`);
  }
  const source = select({ "": "The table" });
  source.append(...indexes.map(({ IndexName }) => new Option(IndexName, IndexName, false, IndexName === indexName)));
  const operation = select({ Scan: "Scan", Query: "Query" });
  const order = select({ ascending: "Ascending", descending: "Descending" });
  const keyRow = row();
  const index = () => indexes.find((each) => each.IndexName === source.value);
  let keys = keyFields(described, described.KeySchema);
  const showKeys = () => {
    keys = keyFields(described, (index() ?? described).KeySchema);
    keyRow.replaceChildren(...keys.content, field("Order", order));
    keyRow.hidden = operation.value !== "Query";
  };
  source.onchange = operation.onchange = showKeys;
  showKeys();

  const filters = filterFields();
  function read() {
    const isQuery = operation.value === "Query";
    const comparisons = filters.read();
    checkProjected(described, index(), comparisons);
    const request = {
      TableName: described.TableName,
      IndexName: index()?.IndexName,
      ConsistentRead: !index()?.IndexStatus, // Only a global index has a status, and it refuses consistent reads.
      ScanIndexForward: isQuery ? order.value === "ascending" : undefined,
      ...expressionsOf(isQuery ? keys.read() : [], comparisons),
    };
    return { operation: operation.value, request };
  }
  const head = row(field("Operation", operation), field("Source", source),
    plainButton("Add a filter", () => filters.add().querySelector("input")?.focus()));
  if (entries && Array.from(source.options).some(({ value }) => value === entries.head[1])) {
    restoreValues(head, entries.head);
    restoreValues(keyRow, entries.keys);
    for (const values of entries.filters) restoreValues(filters.add(), values);
  }
  /** @returns {Entries} */
  const entered = () =>
    ({ head: valuesIn(head), keys: valuesIn(keyRow), filters: Array.from(filters.list.children, valuesIn) });
  return { content: [head, keyRow, filters.list], read, entered };
}
