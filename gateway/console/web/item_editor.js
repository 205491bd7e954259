// The dialogs that create, change and delete an item.

import { dynamodb, hasType, itemCall, UnknownOutcome } from "./api.js";
import { element, messageOf, note } from "./dom.js";
import { ask, field, input, plainButton, row, select, typedName } from "./forms.js";
import { binaryOf, editableValue, formatValue, isSame, parseValue } from "./notation.js";
import { INVISIBLE, storedNotation } from "./text.js";

/**
 * @typedef {import("./items.js").Item} Item @typedef {import("./items.js").Value} Value
 * @typedef {import("./tables.js").Table} Table @typedef {() => Promise<void>} Refresh
 */

const CHANGED = "The item has changed since it was read, so nothing was written. Cancel and open it again.";
const EXISTS = "An item with this key exists, so nothing was written. Change the key, or edit that item.";
const IN_DOUBT = "The stored item differs from yours. Your earlier attempt had no answer, and may have been written. " +
  "Cancel and open the item again.";
/**
 * The name of each type, and an example of its text. A text box cannot hold every string, so there is also QUOTED.
 * @type {Record<string, [string, string]>}
 */
const TYPES = {
  S: ["String", ""], QUOTED: ["Quoted string", '"a\\r\\nb"'], N: ["Number", "12.5"], B: ["Binary", "base64:AQI="],
  BOOL: ["Boolean", "true"], NULL: ["Null", ""], SS: ["String set", '<<"a", "b">>'], NS: ["Number set", "<<1, 2>>"],
  BS: ["Binary set", "<<base64:AQI=>>"], L: ["List", '["a", 1]'], M: ["Map", '{"name": "a"}'],
};

/** Returns the value that a control of this type holds. @param {string} type @param {string} text @returns {Value} */
export function readValue(type, text) {
  if (type === "NULL") return { NULL: true };
  if (type === "S") return { S: text };
  const [name, example] = TYPES[type];
  const advice = `Write a ${name.toLowerCase()}${type === "B" ? " value" : ""} such as ${example}`;
  let value;
  try {
    value = type === "B" ? binaryOf(text.trim().replace(/^base64:/, "")) : parseValue(text);
  } catch (error) {
    throw new Error(`${advice}: ${messageOf(error)}.`);
  }
  if (!Object.hasOwn(value, type === "QUOTED" ? "S" : type)) throw new Error(`${advice}.`);
  return value;
}

/** @param {string} name @param {Value} value @param {"key" | "fixed key" | "other"} role */
function attributeFields(name, value, role) {
  // A line of input cannot hold every name either. Such a name is shown in quotes, and cannot be changed.
  const isPlain = !/[\t\n]|^\s|\s$/.test(name) && name.search(INVISIBLE) < 0;
  const nameInput = input(
    { value: isPlain ? name : formatValue({ S: name }), required: true, readOnly: role !== "other" || !isPlain });
  const names = Object.fromEntries(Object.entries(TYPES).map(([type, [text]]) => [type, text]));
  const shownType = (value.S ?? "").search(INVISIBLE) < 0 ? Object.keys(value)[0] : "QUOTED";
  const type = Object.assign(select(names, shownType), { disabled: role !== "other" });
  const shown = shownType === "S" ? value.S ?? "" : value.NULL || role === "key" ? "" : editableValue(value);
  const rows = Math.min(shown.split("\n").length + Math.floor(shown.length / 30), 6);
  // In a new key, Enter submits the dialog and does not become a part of the key.
  /** @type {HTMLInputElement | HTMLTextAreaElement} */
  let text = input();
  if (role !== "key") text = Object.assign(element("textarea", ""), { spellcheck: false, rows, value: shown });
  text.readOnly = role === "fixed key";
  const showType = () => Object.assign(text, { placeholder: TYPES[type.value][1], disabled: type.value === "NULL" });
  type.onchange = showType;
  showType();
  /** @returns {[string, Value]} */
  function read() {
    const givenName = isPlain ? typedName(nameInput) : name;
    try {
      return [givenName, readValue(type.value, text.value)];
    } catch (error) {
      throw new Error(`The value of ${nameInput.value} is not valid. ${messageOf(error)}`);
    }
  }
  const view = element("div", "attribute", field("Attribute", nameInput), field("Type", type), field("Value", text));
  return { view, read };
}

/** @param {Table} described */
const keyNamesOf = (described) => described.KeySchema.map((part) => part.AttributeName);

/** @param {Table} described @param {Item} item @param {"key" | "fixed key"} keyRole */
function itemFields(described, item, keyRole) {
  const keyNames = keyNamesOf(described);
  /** @type {Set<ReturnType<typeof attributeFields>>} */
  const attributes = new Set();
  const list = element("div", "stack");
  /** @param {string} name @param {Value} value */
  function add(name, value) {
    const isKey = keyNames.includes(name);
    const attribute = attributeFields(name, value, isKey ? keyRole : "other");
    const remove = () => { attributes.delete(attribute); attribute.view.remove(); };
    attribute.view.append(isKey ? note("key") : plainButton("Remove", remove));
    attributes.add(attribute);
    list.append(attribute.view);
    return attribute.view;
  }
  for (const name of new Set([...keyNames, ...Object.keys(item)])) add(name, item[name]);
  function read() {
    const entries = Array.from(attributes, (attribute) => attribute.read());
    const twice = entries.find(([name], i) => entries.findIndex(([other]) => other === name) !== i);
    if (twice) throw new Error(`Two attributes are named ${twice[0]}. Rename or remove one.`);
    return Object.fromEntries(entries);
  }
  const addEmpty = () => add("", { S: "" }).querySelector("input")?.focus();
  return { content: [list, row(plainButton("Add an attribute", addEmpty))], read };
}

/** @param {Item} item @param {string} name */
const valueIn = (item, name) => (Object.hasOwn(item, name) ? item[name] : undefined);

/** @param {Table} described @param {Item} item */
const addressOf = (described, item) => ({
  TableName: described.TableName, Key: Object.fromEntries(keyNamesOf(described).map((name) => [name, item[name]])),
});

/** @param {Table} described @param {Item} item @returns {Promise<{Item?: Item, Version: string}>} */
const readItem = (described, item) => itemCall("GetItem", addressOf(described, item));

/** Reads a row again, which may be old or come from an index. @param {Table} described @param {Item} listed */
export async function currentItem(described, listed) {
  const { Item: item, Version } = await readItem(described, listed);
  if (!item) throw new Error("The item no longer exists. Run the search again.");
  return { item, Version };
}

/**
 * Returns a function that makes one dialog's conditional write, after which the item with the key of `keyed` is
 * `wanted`. If an earlier attempt had no answer, that attempt itself may have made the condition fail.
 * @param {Table} described @param {string} refusal
 */
function conditionalWrites(described, refusal) {
  let isInDoubt = false;
  /** @param {() => Promise<unknown>} write @param {Item} keyed @param {Item} [wanted] */
  return async (write, keyed, wanted) => {
    try {
      await write();
    } catch (error) {
      isInDoubt ||= error instanceof UnknownOutcome;
      if (!hasType(error, "ConditionalCheckFailedException")) throw error;
      if (!isInDoubt) throw new Error(refusal);
      if (!isSame((await readItem(described, keyed)).Item, wanted)) throw new Error(IN_DOUBT);
    }
  };
}

/**
 * Sends an update that names only the changed attributes. Its errors name them too, and not their placeholders.
 * @param {object} address @param {Item} before @param {Item} after
 */
async function update(address, before, after) {
  const changed = Object.keys({ ...before, ...after })
    .filter((name) => !isSame(valueIn(before, name), valueIn(after, name)));
  const values = changed.flatMap((name, i) => (valueIn(after, name) ? [[`:${i}`, after[name]]] : []));
  const sets = changed.flatMap((name, i) => (valueIn(after, name) ? [`#${i}=:${i}`] : []));
  const removals = changed.flatMap((name, i) => (valueIn(after, name) ? [] : [`#${i}`]));
  try {
    await itemCall("UpdateItem", {
      ...address,
      UpdateExpression: `${sets.length ? `SET ${sets}` : ""} ${removals.length ? `REMOVE ${removals}` : ""}`,
      ExpressionAttributeNames: Object.fromEntries(changed.map((name, i) => [`#${i}`, name])),
      ExpressionAttributeValues: values.length ? Object.fromEntries(values) : undefined,
    });
  } catch (error) {
    if (error instanceof Error && hasType(error, "ValidationException")) {
      const [, place] = /for key [:#](\d+)$/.exec(error.message) ?? [];
      const cause = error.message.replace(/ExpressionAttribute\w+ contains invalid \w+: | for key \S+$|\.$/g, "");
      error.message = `${cause}. Check ${place ? changed[Number(place)] : changed.join(", ")}.`;
    }
    throw error;
  }
}

/** @param {Table} described @param {Refresh} after */
export function createItem(described, after) {
  const keyNames = keyNamesOf(described);
  const emptyKey = Object.fromEntries(described.AttributeDefinitions
    .filter((each) => keyNames.includes(each.AttributeName))
    .map((each) => [each.AttributeName, { [each.AttributeType]: "" }]));
  const fields = itemFields(described, emptyKey, "key");
  const write = conditionalWrites(described, EXISTS);
  const action = () => {
    const Item = fields.read();
    return write(() => dynamodb("PutItem", {
      TableName: described.TableName, Item,
      ConditionExpression: "attribute_not_exists(#key)", ExpressionAttributeNames: { "#key": keyNames[0] },
    }), Item, Item);
  };
  ask({ title: `Create an item in ${described.TableName}`, submit: "Create", action, after,
    success: "The item was created." }, ...fields.content);
}

/** @param {Table} described @param {Item} listed @param {Refresh} after */
export async function editItem(described, listed, after) {
  const { item, Version } = await currentItem(described, listed);
  const fields = itemFields(described, item, "fixed key");
  const write = conditionalWrites(described, CHANGED);
  const action = async () => {
    const edited = fields.read();
    if (!isSame(edited, item)) {
      await write(() => update({ ...addressOf(described, item), Version }, item, edited), item, edited);
    } else if (!isSame((await readItem(described, item)).Item, item)) {
      throw new Error(CHANGED);
    }
  };
  ask({ title: `Edit an item of ${described.TableName}`, submit: "Save", action, after,
    success: "The item was saved." }, ...fields.content);
}

/** @param {Table} described @param {Item} listed @param {Refresh} after */
export async function deleteItem(described, listed, after) {
  const { item, Version } = await currentItem(described, listed);
  const write = conditionalWrites(described, CHANGED);
  const action = () => write(() => itemCall("DeleteItem", { ...addressOf(described, item), Version }), item);
  ask({ title: `Delete this item of ${described.TableName}`, submit: "Delete", isDestructive: true, action, after,
    success: "The item was deleted." }, element("pre", "", storedNotation(formatValue({ M: item }))));
}
