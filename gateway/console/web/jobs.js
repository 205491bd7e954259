// The Jobs page, and the schedules on the Backups page.

import { jobCall } from "./api.js";
import { badge, element, fill, formatTime, link, note, prose, table } from "./dom.js";
import { ask, button, field, input, resourceName, row, select } from "./forms.js";
import { ifAllowed, keepFresh } from "./page.js";

/**
 * JobInfo of job_info.proto. Times are microseconds since 1970.
 * @typedef {{id: string, kind: string, state: string, table: string, progress: number, error: string, alarm: string,
 *   createdUs: string, progressUs: string, endedUs: string,
 *   schedule?: {name: string, everyS: number, keepS: number}}} Job
 */

const REFRESH_MS = 2000;
const UNITS_S = { days: 86_400, hours: 3600, minutes: 60, seconds: 1 };
const ENDLESS = ["KIND_SCHEDULE", "KIND_UPKEEP"];
const UNCANCELABLE = ["KIND_HISTORY", "KIND_UPKEEP"];

/** Turns KIND_CLUSTER_RESTORE into "cluster restore". @param {string} name */
export const enumText = (name) => name.toLowerCase().split("_").slice(1).join(" ");

/** @param {number} seconds */
function formatDuration(seconds) {
  const [unit, size] = Object.entries(UNITS_S).find(([, each]) => seconds % each === 0) ?? ["seconds", 1];
  return `${seconds / size} ${seconds === size ? unit.slice(0, -1) : unit}`;
}

/** @returns {Promise<Job[]>} */
const listJobs = async () => (await jobCall("ListJobs")).jobs;

/** @param {Job} job */
function stateBadge({ state, alarm }) {
  if (state === "STATE_FAILED") return badge("failed", "bad");
  if (alarm) return badge(`${enumText(state)}, alarm`, "bad");
  return badge(enumText(state), state === "STATE_RUNNING" || state === "STATE_SUCCEEDED" ? "good" : "warn");
}

/** A running job keeps its last error after it has recovered, and without a time. @param {Job} job */
function problemOf({ alarm, error, state, endedUs }) {
  if (error && Number(endedUs)) return prose(`${formatTime(Number(endedUs) / 1e6)}: ${error}`);
  return prose(alarm || (error && state === "STATE_RUNNING" ? `No alarm now. An earlier error was: ${error}` : error));
}

/** Returns the progress of the restore that fills a table, and a link to its job. @param {string} name */
export async function restoreProgress(name) {
  const job = (await ifAllowed("ListJobs", listJobs))
    ?.find(({ kind, state, table }) => kind === "KIND_RESTORE" && state === "STATE_RUNNING" && table === name);
  if (!job) return note("The table is being restored.");
  return element("p", "", "The table is being restored by the ", link(`job ${job.id}`, "jobs"),
    `, which is ${Math.floor(100 * job.progress)}% done. `, problemOf(job));
}

/** @param {Job} job @param {() => Promise<void>} after */
function cancelButton({ id, kind, state, schedule }, after) {
  if (state !== "STATE_RUNNING" || UNCANCELABLE.includes(kind)) return "";
  const title = schedule ? `End the schedule ${schedule.name}` : `Cancel the ${enumText(kind)} ${id}`;
  const submit = schedule ? "End schedule" : "Cancel job";
  const action = () => jobCall("CancelJob", { job: id });
  return button(submit, () => ask({ title, submit, isDestructive: true, action, after }, note(schedule
    ? "It will start no more backups." : "This removes its partial results, such as the table of a restore.")), id);
}

/** @type {() => Promise<void>} */
const refreshJobs = keepFresh("jobs", async () => {
  const jobs = (await listJobs()).sort((a, b) => Number(b.createdUs) - Number(a.createdUs));
  fill("job-list", table(jobs, [
    ["Job", (job) => job.id],
    ["Kind", (job) => enumText(job.kind)],
    ["Table", (job) => job.table || "–"],
    ["State", stateBadge],
    ["Progress", (job) => (ENDLESS.includes(job.kind) ? "–" : `${Math.floor(100 * job.progress)}%`), "number"],
    ["Last advanced", (job) => (Number(job.progressUs) ? formatTime(Number(job.progressUs) / 1e6) : "–")],
    ["Alarm or last error", problemOf],
    ["", (job) => cancelButton(job, refreshJobs), "number"],
  ], "There are no jobs."));
  return REFRESH_MS;
});

/** @param {() => Promise<void>} refresh */
export async function scheduleTable(refresh) {
  const schedules = (await listJobs()).flatMap((job) =>
    (job.schedule && job.state === "STATE_RUNNING" ? [{ ...job, schedule: job.schedule }] : []));
  return table(schedules, [
    ["Name", (job) => job.schedule.name],
    ["Table", (job) => job.table || "whole cluster"],
    ["State", stateBadge],
    ["Every", (job) => formatDuration(job.schedule.everyS)],
    ["Kept for", (job) => formatDuration(job.schedule.keepS)],
    ["Alarm or last error", problemOf],
    ["", (job) => cancelButton(job, refresh), "number"],
  ], "There are no schedules.");
}

/** @param {string} label @param {string} days */
function durationFields(label, days) {
  const count = input({ type: "number", min: "1", max: "9999", value: days, required: true });
  const unit = select({ [UNITS_S.minutes]: "minutes", [UNITS_S.hours]: "hours", [UNITS_S.days]: "days" }, "86400");
  const view = row(field(label, count), field(`${label}: unit`, unit));
  return { view, seconds: () => count.valueAsNumber * Number(unit.value) };
}

/** @param {string[]} tableNames @param {string} chosen @param {() => Promise<void>} after */
export function createSchedule(tableNames, chosen, after) {
  const source = select({ "": "The whole cluster" });
  source.append(...tableNames.map((each) => new Option(each, each, false, each === chosen)));
  const name = input({ required: true, value: "scheduled" });
  const [every, keep] = [durationFields("Every", "1"), durationFields("Keep for", "14")];
  const action = () => jobCall("ScheduleBackups", {
    table: source.value,
    schedule: { name: resourceName(name, "schedule"), everyS: every.seconds(), keepS: keep.seconds() },
  });
  ask({ title: "Schedule backups", submit: "Schedule", action, after },
    row(field("Back up", source), field("Schedule name", name)), every.view, keep.view,
    note("The first backup starts at once. A schedule with the same name and table is replaced."));
}
