// The Stream page, which follows the changes of one table from the moment at which it opens.

import { describeTable, hasType, serverTimeMs, streams } from "./api.js";
import { element, fill, formatTime, link, note, table } from "./dom.js";
import { button, show } from "./forms.js";
import { formatValue, isSame } from "./notation.js";
import { keepFresh } from "./page.js";
import { storedNotation, storedText } from "./text.js";

/**
 * @typedef {import("./items.js").Item} Item
 * @typedef {{ApproximateCreationDateTime: number, SequenceNumber: string, Keys: Item, OldImage?: Item,
 *   NewImage?: Item}} Images
 * @typedef {{eventName: string, eventID: string, dynamodb: Images}} Change
 * @typedef {{ShardId: string, ParentShardId?: string, SequenceNumberRange: {EndingSequenceNumber?: string}}} Shard
 * @typedef {object} View
 * @property {string} StreamArn
 * @property {Map<string, string | undefined>} iterators by shard; undefined after the shard's end
 * @property {Map<string, object>} positions by shard: how to get an iterator in place of an expired one
 * @property {Map<string, Change[]>} changes by shard, newest first
 * @property {Map<string, string>} parents by shard
 * @property {boolean} isStarted The shards that existed at the start have their iterators.
 * @property {boolean} needsShards A shard has ended since the last listing.
 */

const REFRESH_MS = 1000;
const REFRESH_MS_PER_SHARD = 20; // Each open shard costs one call.
const BEHIND_MS = 5000;
const CHANGES_MAX = 200;
const VALUE_CHARACTERS_MAX = 200;
const CHARACTERS_BEFORE_CHANGE = 40;
const ATTRIBUTES_MAX = 10;

let openedTable = "";
/** @type {View | undefined} */
let view;

/** Adds an iterator for each new shard whose parent has ended, which keeps an item's order. @param {View} followed */
async function findShards(followed) {
  const { StreamArn, iterators, positions, isStarted } = followed;
  /** @type {Shard[]} */
  const shards = [];
  let start;
  do {
    /** @type {{Shards: Shard[], LastEvaluatedShardId?: string}} */
    const page = (await streams("DescribeStream", { StreamArn, ExclusiveStartShardId: start })).StreamDescription;
    shards.push(...page.Shards);
    start = page.LastEvaluatedShardId;
  } while (start);
  const unended = new Set();
  for (const { ShardId, SequenceNumberRange } of shards) {
    if (!isStarted && SequenceNumberRange.EndingSequenceNumber) iterators.set(ShardId, undefined);
    if (!iterators.has(ShardId) || iterators.get(ShardId)) unended.add(ShardId);
  }
  await Promise.all(shards.map(async ({ ShardId, ParentShardId }) => {
    if (iterators.has(ShardId) || unended.has(ParentShardId)) return;
    followed.parents.set(ShardId, ParentShardId ?? "");
    const request = { StreamArn, ShardId, ShardIteratorType: isStarted ? "TRIM_HORIZON" : "LATEST" };
    const now = { ShardIteratorType: "AT_TIMESTAMP", Timestamp: serverTimeMs() / 1000 };
    positions.set(ShardId, isStarted ? request : { ...request, ...now });
    iterators.set(ShardId, (await streams("GetShardIterator", request)).ShardIterator);
  }));
  followed.isStarted = true;
  followed.needsShards = false;
}

/** An iterator expires after 15 minutes, as in a hidden tab. @param {View} followed @param {string} ShardId */
async function readShard({ iterators, positions }, ShardId) {
  try {
    return await streams("GetRecords", { ShardIterator: iterators.get(ShardId) });
  } catch (error) {
    if (!hasType(error, "ExpiredIteratorException")) throw error;
    const { ShardIterator } = await streams("GetShardIterator", positions.get(ShardId) ?? {});
    return streams("GetRecords", { ShardIterator });
  }
}

/**
 * Reads one page of each shard. Returns true if some page ends with an old record, so that more may follow.
 * @param {View} followed
 */
async function readShards(followed) {
  const { StreamArn, iterators, positions, changes } = followed;
  let isBehind = false;
  for (const [ShardId, iterator] of iterators) {
    if (!iterator) continue;
    const page = await readShard(followed, ShardId);
    const { SequenceNumber, ApproximateCreationDateTime = Infinity } = page.Records.at(-1)?.dynamodb ?? {};
    isBehind ||= serverTimeMs() - ApproximateCreationDateTime * 1000 > BEHIND_MS;
    const after = { StreamArn, ShardId, ShardIteratorType: "AFTER_SEQUENCE_NUMBER", SequenceNumber };
    if (SequenceNumber) positions.set(ShardId, after);
    iterators.set(ShardId, page.NextShardIterator);
    if (!page.NextShardIterator) followed.needsShards = true;
    changes.set(ShardId, [...page.Records.reverse(), ...changes.get(ShardId) ?? []].slice(0, CHANGES_MAX));
  }
  return isBehind;
}

/**
 * Returns the newest changes of all shards, and forgets the others. A record's time has only seconds, so within one
 * second the shards take turns, each from its newest record. A shard's changes come before those of its parent.
 * @param {View} followed
 */
function newestChanges({ changes, parents }) {
  const timeOf = (/** @type {Change} */ change) => change.dynamodb.ApproximateCreationDateTime;
  const queues = Array.from(changes, ([shard, list]) => ({ shard, list, taken: 0 }));
  /** @type {Change[]} */
  const newest = [];
  while (newest.length < CHANGES_MAX) {
    const waiting = queues.filter(({ list, taken }) => taken < list.length);
    const ancestors = new Set();
    for (const { shard } of waiting) {
      for (let each = parents.get(shard); each; each = parents.get(each)) ancestors.add(each);
    }
    const [queue] = waiting.filter(({ shard }) => !ancestors.has(shard))
      .sort((a, b) => timeOf(b.list[b.taken]) - timeOf(a.list[a.taken]) || a.taken - b.taken);
    if (!queue) break;
    newest.push(queue.list[queue.taken++]);
  }
  for (const { list, taken } of queues) list.length = taken;
  return newest;
}

/** Shows the attributes that differ in `other`, each from shortly before the difference. @param {Item} [item] */
function differences(item, other = /** @type {Item} */ ({})) {
  if (!item) return "–";
  const otherOf = (/** @type {string} */ name) => (Object.hasOwn(other, name) ? other[name] : undefined);
  const names = Object.keys(item).filter((name) => !isSame(item[name], otherOf(name)));
  const lines = names.slice(0, ATTRIBUTES_MAX).map((name) => {
    const [text, compared] = [item[name], otherOf(name)].map((value) => (value ? formatValue(value) : ""));
    let same = 0;
    while (same < text.length && text[same] === compared[same]) ++same;
    const start = text.length > VALUE_CHARACTERS_MAX ? Array.from(text.slice(0, same)).length : 0;
    return element("div", "prose", storedText(name), ": ",
      storedNotation(text, VALUE_CHARACTERS_MAX, Math.max(0, start - CHARACTERS_BEFORE_CHANGE)));
  });
  return element("div", "", ...lines,
    names.length > lines.length ? note(`and ${names.length - lines.length} more`) : "");
}

/** @param {Images} images */
const showImages = ({ OldImage, NewImage }) => show("The whole item",
  ...Object.entries({ Old: OldImage, New: NewImage }).flatMap(([title, M]) =>
    (M ? [note(title), element("pre", "", storedNotation(formatValue({ M })))] : [])));

/** @param {string} StreamArn @param {boolean} isFromStart @returns {View} */
const newView = (StreamArn, isFromStart) => ({
  StreamArn, iterators: new Map(), positions: new Map(), changes: new Map(), parents: new Map(),
  isStarted: isFromStart, needsShards: true,
});

/** Returns the table's present stream, if it has one. */
async function findStream() {
  const { StreamSpecification, LatestStreamArn } = await describeTable(openedTable);
  return StreamSpecification && LatestStreamArn;
}

/** @param {View} followed */
const openShards = (followed) => [...followed.iterators.values()].filter(Boolean).length;
/** @param {View} followed */
const hasEnded = (followed) => openShards(followed) === 0 && !followed.needsShards;

keepFresh("stream", async () => {
  if (!view || hasEnded(view)) {
    const StreamArn = await findStream();
    // A stream that was turned on again is another one, and all its changes are new.
    if (StreamArn && StreamArn !== view?.StreamArn) view = newView(StreamArn, Boolean(view));
  }
  if (!view) throw new Error(`The table ${openedTable} has no stream. Turn it on on the table's page.`);
  let isBehind;
  try {
    if (view.needsShards) await findShards(view);
    isBehind = await readShards(view);
  } catch (error) {
    // The next read starts again from now.
    if (hasType(error, "TrimmedDataAccessException") || hasType(error, "ResourceNotFoundException")) view = undefined;
    throw error;
  }
  fill("change-list", hasEnded(view) ? note("The stream has been turned off. This page waits for the next one.") : "",
    isBehind ? note("This page is catching up, so newer changes may be missing.") : "",
    table(newestChanges(view), [
      ["Time", (change) => formatTime(change.dynamodb.ApproximateCreationDateTime)],
      ["Change", (change) => change.eventName.toLowerCase()],
      ["Key", (change) => differences(change.dynamodb.Keys)],
      ["Old values", ({ dynamodb: { Keys, OldImage, NewImage } }) => differences(OldImage, NewImage ?? Keys)],
      ["New values", ({ dynamodb: { Keys, OldImage, NewImage } }) => differences(NewImage, OldImage ?? Keys)],
      ["", ({ eventID, dynamodb }) =>
        (dynamodb.OldImage || dynamodb.NewImage ? button("View", () => showImages(dynamodb), eventID) : ""), "number"],
    ], "Waiting for changes."));
  return isBehind ? 0 : Math.max(REFRESH_MS, REFRESH_MS_PER_SHARD * openShards(view));
});

export function openStream(name = "") {
  openedTable = name;
  view = undefined;
  fill("stream-title", "Changes of ", link(name, `tables/${name}`));
  fill("change-list");
}
