// Counts all matches of the search on the Items page, without fetching them.

import { dynamodb } from "./api.js";
import { fill, find, formatCount, formatNumber, formatTime } from "./dom.js";
import { reporting } from "./forms.js";

/** @typedef {{operation: string, request: object}} Search */

const form = find("search-form", HTMLFormElement);
const start = find("count-items", HTMLButtonElement);
const stop = find("stop-count", HTMLButtonElement);
/** The count whose figures are shown. @type {{isStopped: boolean} | undefined} */
let shown;

/** @param {Search} search */
async function count({ operation, request }) {
  const run = shown = { isStopped: false };
  let [matches, examined] = [0, 0];
  const report = (/** @type {string} */ state) => run === shown &&
    fill("match-count", `${state}: ${formatNumber(matches)} of ${formatCount(examined, "examined item")} matched.`);
  let outcome = "Stopped before the end";
  let ExclusiveStartKey;
  stop.hidden = false;
  try {
    do {
      report("Counting");
      /** @type {{Count: number, ScannedCount: number, LastEvaluatedKey?: object}} */
      const page = await dynamodb(operation, { ...request, Select: "COUNT", ExclusiveStartKey });
      matches += page.Count;
      examined += page.ScannedCount;
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey && run === shown && !run.isStopped);
    if (!ExclusiveStartKey) outcome = `Counted at ${formatTime(Date.now() / 1000)}`;
  } finally {
    stop.hidden = true;
    report(outcome);
  }
}

/** Ends the count and removes its figures, which belong to another search. */
export function clearCount() {
  shown = undefined;
  fill("match-count");
}

/** @param {() => Search} chosenSearch */
export function offerCount(chosenSearch) {
  start.onclick = reporting(() => form.reportValidity() && count(chosenSearch()));
}

stop.onclick = () => { if (shown) shown.isStopped = true; };
form.oninput = clearCount;
// Adding or removing a filter changes the search too.
find("search-fields", HTMLElement).onclick = ({ target }) => target instanceof HTMLButtonElement && clearCount();
