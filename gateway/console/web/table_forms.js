// The dialogs that create, change and delete a table. Each makes one call, so none can succeed in part.

import { dynamodb } from "./api.js";
import { element, note } from "./dom.js";
import { ask, askToDelete, field, input, plainButton, resourceName, row, select, typedName } from "./forms.js";

/** @typedef {import("./tables.js").Table} Table @typedef {() => Promise<void>} Refresh */

const KEY_TYPES = { S: "String", N: "Number", B: "Binary" };
const STREAM_VIEWS = {
  NEW_AND_OLD_IMAGES: "New and old items", NEW_IMAGE: "New items", OLD_IMAGE: "Old items", KEYS_ONLY: "Keys",
};

/** The types of the key attributes of one request, by name. @typedef {Map<string, string>} KeyTypes */

/** @param {KeyTypes} types */
const definitions = (types) =>
  Array.from(types, ([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));

/** @param {string} label @param {"HASH" | "RANGE"} KeyType */
function keyFields(label, KeyType) {
  const name = input({ required: KeyType === "HASH", placeholder: KeyType === "HASH" ? "" : "optional" });
  const type = select(KEY_TYPES);
  /** Returns this part of a key schema, and adds its type to `types`. @param {KeyTypes} types */
  function read(types) {
    if (!typedName(name)) return [];
    if ((types.get(name.value) ?? type.value) !== type.value) {
      throw new Error(`The attribute ${name.value} has two types. Give it the same type in every key.`);
    }
    types.set(name.value, type.value);
    return [{ AttributeName: name.value, KeyType }];
  }
  return { view: row(field(label, name), field(`${label} type`, type)), read };
}

function indexFields() {
  const name = input({ required: true });
  const keys = [keyFields("Index partition key", "HASH"), keyFields("Index sort key", "RANGE")];
  const projection = select({ ALL: "All attributes", KEYS_ONLY: "Keys", INCLUDE: "Keys and these attributes" });
  const included = input({ placeholder: "title, year", disabled: true, required: true });
  projection.onchange = () => { included.disabled = projection.value !== "INCLUDE"; };
  const read = (/** @type {KeyTypes} */ types) => ({
    IndexName: resourceName(name, "index"),
    KeySchema: keys.flatMap((key) => key.read(types)),
    Projection: {
      ProjectionType: projection.value,
      NonKeyAttributes: included.disabled ? undefined : included.value.split(",").map((each) => each.trim()),
    },
  });
  const view = element("div", "stack", field("Index name", name), ...keys.map((key) => key.view),
    row(field("Projection", projection), field("Projected attributes", included)));
  return { view, read };
}

export function createTable() {
  const name = input({ required: true });
  const keys = [keyFields("Partition key", "HASH"), keyFields("Sort key", "RANGE")];
  /** @type {Set<ReturnType<typeof indexFields> & {kind: HTMLSelectElement}>} */
  const indexes = new Set();
  const indexList = element("div", "stack");
  const addIndex = () => {
    const index = { ...indexFields(), kind: select({ global: "Global", local: "Local: the table's partition key" }) };
    const card = element("div", "card", index.view, row(field("Index kind", index.kind),
      plainButton("Remove index", () => { indexes.delete(index); card.remove(); })));
    indexes.add(index);
    indexList.append(card);
    card.querySelector("input")?.focus();
  };
  const action = () => {
    const TableName = resourceName(name, "table");
    /** @type {KeyTypes} */
    const types = new Map();
    const KeySchema = keys.flatMap((key) => key.read(types));
    const [GlobalSecondaryIndexes, LocalSecondaryIndexes] = ["global", "local"]
      .map((kind) => [...indexes].filter((index) => index.kind.value === kind).map((index) => index.read(types)))
      .map((list) => (list.length ? list : undefined));
    return dynamodb("CreateTable", {
      TableName, BillingMode: "PAY_PER_REQUEST", KeySchema, GlobalSecondaryIndexes, LocalSecondaryIndexes,
      AttributeDefinitions: definitions(types),
    });
  };
  ask({ title: "Create a table", submit: "Create", action, after: () => { location.hash = `tables/${name.value}`; } },
    field("Table name", name), ...keys.map((key) => key.view), indexList, row(plainButton("Add an index", addIndex)));
}

/** @param {Table} described @param {Refresh} after */
export function addIndex({ TableName, BillingModeSummary, ProvisionedThroughput }, after) {
  const index = indexFields();
  const { ReadCapacityUnits, WriteCapacityUnits } = ProvisionedThroughput;
  const isProvisioned = BillingModeSummary?.BillingMode !== "PAY_PER_REQUEST";
  const action = () => {
    /** @type {KeyTypes} */
    const types = new Map();
    const Create = {
      ...index.read(types),
      ProvisionedThroughput: isProvisioned ? { ReadCapacityUnits, WriteCapacityUnits } : undefined,
    };
    return dynamodb("UpdateTable",
      { TableName, AttributeDefinitions: definitions(types), GlobalSecondaryIndexUpdates: [{ Create }] });
  };
  ask({ title: `Add a global index to ${TableName}`, submit: "Add", action, after }, index.view,
    isProvisioned ? note("The index gets the same provisioned throughput as the table.") : "");
}

/** @param {string} TableName @param {string} IndexName @param {Refresh} after */
export const deleteIndex = (TableName, IndexName, after, member = "GlobalSecondaryIndexUpdates") => askToDelete({
  title: `Delete the index ${IndexName}`, name: IndexName, after,
  consequence: "Queries of the index will fail. The table keeps its items.",
  action: () => dynamodb("UpdateTable", { TableName, [member]: [{ Delete: { IndexName } }] }),
});

/** @param {string} TableName @param {string | undefined} current attribute @param {Refresh} after */
export function changeExpiry(TableName, current, after) {
  const name = input({ required: true });
  const action = () => dynamodb("UpdateTimeToLive",
    { TableName, TimeToLiveSpecification: { Enabled: !current, AttributeName: current ?? typedName(name) } });
  if (current) {
    ask({ title: `Turn off expiry of ${TableName}`, submit: "Turn off", action, after }, note("Items will stay."));
    return;
  }
  ask({ title: `Turn on expiry of ${TableName}`, submit: "Turn on", action, after }, field("Expiry attribute", name),
    note("An item is deleted within seconds once this number, in seconds since 1970, is in the past."));
}

/** @param {Table} described @param {Refresh} after */
export function changeStream({ TableName, StreamSpecification: current }, after) {
  const view = select(STREAM_VIEWS);
  const action = () => dynamodb("UpdateTable",
    { TableName, StreamSpecification: { StreamEnabled: !current, StreamViewType: current ? undefined : view.value } });
  const verb = current ? "Turn off" : "Turn on";
  ask({ title: `${verb} the stream of ${TableName}`, submit: verb, action, after },
    current ? note("The stream's readers will receive no further changes.") : field("Records hold", view));
}

/** @param {Table} described @param {Refresh} after */
export function changeProtection({ TableName, DeletionProtectionEnabled: isOn }, after) {
  const verb = isOn ? "Turn off" : "Turn on";
  const action = () => dynamodb("UpdateTable", { TableName, DeletionProtectionEnabled: !isOn });
  ask({ title: `${verb} deletion protection of ${TableName}`, submit: verb, action, after },
    note("A protected table cannot be deleted. Its items still can."));
}

/** @param {string} TableName @param {boolean} isOn @param {Refresh} after */
export function changeRecovery(TableName, isOn, after) {
  const days = input({ type: "number", min: "1", max: "35", value: "35", required: true });
  const action = () => dynamodb("UpdateContinuousBackups", {
    TableName,
    PointInTimeRecoverySpecification:
      { PointInTimeRecoveryEnabled: !isOn, RecoveryPeriodInDays: isOn ? undefined : days.valueAsNumber },
  });
  if (isOn) {
    askToDelete({
      title: `Turn off point-in-time recovery of ${TableName}`, name: TableName, action, after,
      consequence: "This permanently deletes the table's recorded history.",
    });
    return;
  }
  ask({ title: `Turn on point-in-time recovery of ${TableName}`, submit: "Turn on", action, after },
    field("Days to keep", days));
}

/** @param {string} TableName */
export const deleteTable = (TableName) => askToDelete({
  title: `Delete the table ${TableName}`, name: TableName,
  consequence: "This permanently deletes its items and indexes. Its backups stay.",
  action: () => dynamodb("DeleteTable", { TableName }),
  after: () => { location.hash = "tables"; },
});
