// The Triggers page.

import { triggerCall } from "./api.js";
import { badge, fill, note, prose, table } from "./dom.js";
import { ask, button } from "./forms.js";
import { keepFresh } from "./page.js";

/**
 * TriggerInfo of triggers.proto.
 * @typedef {{definition: {name: string, table: string, url: string, function: string, kinesisStream: string},
 *   state: string, paused: boolean, lagMs?: string, alarm: string,
 *   progress: {delivered: string, errors: string, discarded: string, hasNewLoss: boolean, lastError: string}}} Trigger
 */

const REFRESH_MS = 2000;
const ACTIONS = {
  Pause: "It will start no more calls, and keeps its position. The stream keeps records for 24 hours.",
  Resume: "It will continue with your rights. This also clears its alarm about lost records.",
};

/** @param {Trigger} trigger */
function stateBadge({ state, alarm }) {
  if (alarm) return badge(`${state}, alarm`, "bad");
  return badge(state, state === "running" ? "good" : "warn");
}

/** @param {Trigger} trigger */
function actionButton({ definition: { name }, state, paused, progress }) {
  if (state === "ended") return "";
  const verb = paused || state === "denied" || progress.hasNewLoss ? "Resume" : "Pause";
  const action = () => triggerCall(`${verb}Trigger`, { trigger: { name } });
  const question = { title: `${verb} the trigger ${name}`, submit: verb, action, after: refresh };
  return button(verb, () => ask(question, note(ACTIONS[verb])), name);
}

/** @type {() => Promise<void>} */
const refresh = keepFresh("triggers", async () => {
  /** @type {Trigger[]} */
  const triggers = (await triggerCall("ListTriggers")).triggers;
  fill("trigger-list", table(triggers, [
    ["Trigger", ({ definition }) => definition.name],
    ["Table", ({ definition }) => definition.table],
    ["Target", ({ definition }) => prose(definition.url || definition.function || definition.kinesisStream, "narrow")],
    ["State", stateBadge],
    ["Lag", ({ lagMs }) => (lagMs === undefined ? "–" : `${(Number(lagMs) / 1000).toFixed(1)} s`), "number"],
    ["Delivered", ({ progress }) => progress.delivered, "number"],
    ["Errors", ({ progress }) => progress.errors, "number"],
    ["Discarded", ({ progress }) => progress.discarded, "number"],
    ["Alarm and last error", ({ alarm, progress }) =>
      prose([alarm, progress.lastError].filter(Boolean).join("; "), "narrow")],
    ["", actionButton, "number"],
  ], "There are no triggers. Create one with `ringctl trigger create`."));
  return REFRESH_MS;
});
