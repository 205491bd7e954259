// Counts all matches of the search on the Items page, without fetching them.

import { dynamodb, hasType } from "./api.js";
import { fill, find, formatCount, formatNumber, formatTime } from "./dom.js";
import { reporting } from "./forms.js";

/** @typedef {{operation: string, request: object}} Search */

const THROTTLED_PAUSE_MS = 1000;
const THROTTLINGS = ["ProvisionedThroughputExceededException", "ThrottlingException", "RequestLimitExceeded"];

const form = find("search-form", HTMLFormElement);
const start = find("count-items", HTMLButtonElement);
const stop = find("stop-count", HTMLButtonElement);
/** Ends the running count, and leaves its figures. @type {(() => void) | undefined} */
let endCount;

/** Returns when the count has ended, even if a read of it is still under way. @param {Search} search */
async function count({ operation, request }) {
  let [matches, examined, isRunning] = [0, 0, true];
  const report = (/** @type {string} */ state) => isRunning &&
    fill("match-count", `${state}: ${formatNumber(matches)} of ${formatCount(examined, "examined item")} matched.`);
  const end = (outcome = "Stopped before the end") => {
    if (!isRunning) return;
    report(outcome);
    isRunning = false;
    stop.hidden = true;
  };
  async function readPages() {
    let ExclusiveStartKey;
    while (isRunning) {
      try {
        /** @type {{Count: number, ScannedCount: number, LastEvaluatedKey?: object}} */
        const page = await dynamodb(operation, { ...request, Select: "COUNT", ExclusiveStartKey });
        matches += page.Count;
        examined += page.ScannedCount;
        ExclusiveStartKey = page.LastEvaluatedKey;
        if (!ExclusiveStartKey) end(`Counted at ${formatTime(Date.now() / 1000)}`);
        report("Counting");
      } catch (error) {
        if (!THROTTLINGS.some((type) => hasType(error, type))) throw error;
        report("Waiting for read capacity");
        await new Promise((resume) => { setTimeout(resume, THROTTLED_PAUSE_MS); });
      }
    }
  }
  stop.hidden = false;
  report("Counting");
  const ended = new Promise((resolve) => { endCount = () => resolve(end()); });
  await Promise.race([readPages(), ended]).finally(end);
}

/** Ends the count and removes its figures, which belong to another search or to older items. */
export function clearCount() {
  endCount?.();
  fill("match-count");
}

/** @param {() => Search} chosenSearch */
export function offerCount(chosenSearch) {
  start.onclick = reporting(() => form.reportValidity() && count(chosenSearch()));
}

stop.onclick = () => endCount?.();
form.oninput = clearCount;
// Adding or removing a filter changes the search too.
find("search-fields", HTMLElement).onclick = ({ target }) => target instanceof HTMLButtonElement && clearCount();
