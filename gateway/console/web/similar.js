// "Find similar" searches a vector index with the vector of an item.

import { dynamodb } from "./api.js";
import { ask, field, select } from "./forms.js";
import { currentItem } from "./item_editor.js";

/**
 * @typedef {import("./items.js").Item} Item @typedef {import("./items.js").Search} Search
 * @typedef {import("./tables.js").Table} Table @typedef {import("./tables.js").VectorIndex} VectorIndex
 */

const MATCHES = 20;

/** @param {VectorIndex} index */
const hashOf = (index) => index.SearchSchema?.find((part) => part.SearchSchemaElementType === "HASH")?.AttributeName;

/** Returns the active vector indexes that hold the item. @param {Table} described @param {Item} item */
export const vectorIndexesOf = (described, item) => (described.VectorIndexes ?? []).filter((index) => {
  const hash = hashOf(index);
  return index.IndexStatus === "ACTIVE" && item[index.VectorAttribute.AttributeName]?.L?.length === index.Dimensions &&
    (hash === undefined || Object.hasOwn(item, hash));
});

/** @param {Table} described @param {VectorIndex} index @param {Item} item @returns {Search} */
function searchNear(described, index, item) {
  const hash = hashOf(index);
  const condition = hash === undefined ? {} : {
    SearchConditionExpression: "#hash = :hash",
    ExpressionAttributeNames: { "#hash": hash },
    ExpressionAttributeValues: { ":hash": item[hash] },
  };
  /** @type {WeakMap<Item, number>} */
  const scores = new WeakMap();
  const read = async () => {
    /** @type {{SearchResults: {Item: Item, Score: number}[]}} */
    const { SearchResults } = await dynamodb("SearchVectors", {
      TableName: described.TableName, IndexName: index.IndexName, TopK: MATCHES,
      SearchVector: item[index.VectorAttribute.AttributeName].L, ...condition,
    });
    for (const match of SearchResults) scores.set(match.Item, match.Score);
    return { items: SearchResults.map((match) => match.Item), next: undefined };
  };
  return { read, described, scores };
}

/**
 * Shows the items nearest to `listed`. Asks for the index if several hold the item.
 * @param {Table} described @param {Item} listed @param {(search: Search) => Promise<void>} show
 */
export async function findSimilar(described, listed, show) {
  const { item } = await currentItem(described, listed);
  const indexes = vectorIndexesOf(described, item);
  if (indexes.length === 0) throw new Error("The item is no longer in a vector index.");
  if (indexes.length === 1) return show(searchNear(described, indexes[0], item));
  const choice = select(Object.fromEntries(indexes.map((index, position) => [position, index.IndexName])));
  const action = () => show(searchNear(described, indexes[choice.selectedIndex], item));
  ask({ title: "Find similar items", submit: "Search", action }, field("Vector index", choice));
}
