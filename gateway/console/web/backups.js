// The Backups page: alarms, histories, backups and schedules.

import { ACCOUNT_ARN, describeCluster, dynamodb, jobCall } from "./api.js";
import { alarm, badge, element, fill, find, formatSize, note, prose, table } from "./dom.js";
import { ask, askToDelete, button, field, input, offer, reporting, resourceName } from "./forms.js";
import { createSchedule, enumText, scheduleTable } from "./jobs.js";
import { fillIfAllowed, keepFresh } from "./page.js";
import { tableNamesFor } from "./table_names.js";

/**
 * Backup of coordinator.proto. Times are microseconds since 1970.
 * @typedef {{id: string, name: string, table: {name: string}, state: string, continuous: boolean, timeUs: string,
 *   latestUs: string, bytes: string, failure: string, recording: boolean, retentionDays: number, formation: string,
 *   wholeCluster: boolean, partOf: string, inexact: {afterUs: string, beforeUs: string}[]}} Backup
 */

// Each refresh lists the backup location, which may be a bucket that charges for requests.
const BUSY_REFRESH_MS = 2000;
const IDLE_REFRESH_MS = 15_000;
// The cluster's warnings that concern backups. The Overview shows the others.
const OWN_WARNING = /\(job \w+\)$|^(no )?backup |clock/i;
// Without a zone, the hour in which summer time ends would be ambiguous.
const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;
const AGO = /^(\d{1,6}) (second|minute|hour|day)s? ago$/;
/** @type {Record<string, number>} */
const UNITS_MS = { second: 1000, minute: 60_000, hour: 3_600_000, day: 86_400_000 };

const tableChoice = find("backup-table", HTMLSelectElement);
const nameInput = find("backup-name", HTMLInputElement);
/** @type {string[]} */
let tableNames = [];
/** The table to choose once the tables are listed. @type {string | undefined} */
let linkedTable;
let isScheduleStarting = false;

const arnOf = (/** @type {Backup} */ backup) => `${ACCOUNT_ARN}:table/${backup.table.name}/backup/${backup.id}`;
const isAvailable = (/** @type {Backup} */ backup) => backup.state === "STATE_AVAILABLE";

/** Returns the browser's local time with its offset, in the form that a restore accepts. @param {number} ms */
function localTime(ms) {
  const aheadMs = -60_000 * new Date(ms).getTimezoneOffset();
  const offset = `${aheadMs < 0 ? "-" : "+"}${new Date(Math.abs(aheadMs)).toISOString().slice(11, 16)}`;
  return new Date(ms + aheadMs).toISOString().replace("Z", offset);
}

/** @param {string} timeUs @param {(ms: number) => number} round */
const isoTime = (timeUs, round) => localTime(round(Number(timeUs) / 1000));
// Both ends are rounded inwards, so that they can be restored.
const earliestOf = (/** @type {Backup} */ history) => isoTime(history.timeUs, Math.ceil);
const latestOf = (/** @type {Backup} */ history) =>
  localTime(Math.max(Math.ceil(Number(history.timeUs) / 1000), Math.floor(Number(history.latestUs) / 1000)));

/** @param {Backup} backup */
function stateBadge(backup) {
  if (backup.state === "STATE_FAILED") return badge("failed", "bad");
  if (backup.failure) return badge("has a problem", "bad");
  if (!isAvailable(backup)) return badge(enumText(backup.state), "warn");
  return badge(!backup.continuous ? "available" : backup.recording ? "recording" : "ended", "good");
}

/** @param {Backup} backup */
const problemOf = ({ failure, inexact }) => prose(failure + inexact.map((span) =>
  ` The clocks disagreed from ${isoTime(span.afterUs, Math.floor)} to ${isoTime(span.beforeUs, Math.ceil)}.`).join(""));

/**
 * @param {Backup} backup @param {string} title @param {(TargetTableName: string) => Promise<unknown>} restore
 * @param {import("./dom.js").Content[]} content
 */
function askToRestore(backup, title, restore, ...content) {
  const target = input({ required: true, value: `${backup.table.name}-restored` });
  const after = () => { location.hash = `tables/${target.value}`; };
  ask({ title, submit: "Restore", action: () => restore(resourceName(target, "table")), after },
    ...content, field("New table", target));
}

/** @param {Backup} backup */
const restoreBackup = (backup) => askToRestore(backup, `Restore the backup ${backup.name}`,
  (TargetTableName) => dynamodb("RestoreTableFromBackup", { BackupArn: arnOf(backup), TargetTableName }));

/** @param {Backup} history */
function restoreToTime(history) {
  const openedMs = Date.now();
  const time = input({ required: true, value: history.recording ? "latest" : latestOf(history) });
  const restore = async (/** @type {string} */ TargetTableName) => {
    const text = time.value.trim();
    const isLatest = history.recording && text === "latest";
    const [, count, unit] = AGO.exec(text) ?? [];
    const timeMs = unit ? openedMs - Number(count) * UNITS_MS[unit] : TIME.test(text) && Date.parse(text);
    if (!isLatest && !timeMs) {
      throw new Error(`The time is not valid. Write it with its zone, such as ${earliestOf(history)}.`);
    }
    // The call names only the table, so a time outside this history could select another table of that name.
    /** @type {{backups: Backup[]}} */
    const { backups } = await jobCall("ListBackups");
    const current = backups.find(({ id }) => id === history.id);
    if (!current) throw new Error("This history has been deleted.");
    if (!current.recording && (isLatest || Number(timeMs) > Date.parse(latestOf(current)))) {
      throw new Error(`This history has ended. The latest time that it can restore is ${latestOf(current)}.`);
    }
    if (isLatest && backups.some((other) => other.continuous && other.formation === current.formation &&
        other.table.name === current.table.name && Number(other.timeUs) > Number(current.timeUs))) {
      throw new Error("A newer history of this name has begun. Restore that one, or give a time.");
    }
    if (!isLatest && Number(timeMs) < Date.parse(earliestOf(current))) {
      throw new Error(`The earliest time that this history can restore is ${earliestOf(current)}.`);
    }
    await dynamodb("RestoreTableToPointInTime", {
      SourceTableName: history.table.name, TargetTableName,
      ...(isLatest ? { UseLatestRestorableTime: true } : { RestoreDateTime: Number(timeMs) / 1000 }),
    });
  };
  const end = history.recording ? "now, or the word latest" : latestOf(history);
  askToRestore(history, `Restore ${history.table.name} to a time`, restore, field("Time", time),
    note(`Give a time from ${earliestOf(history)} to ${end}. ` +
      `A time such as "5 minutes ago" counts from ${localTime(openedMs)}, by this browser's clock.`));
}

/** @param {Backup} backup */
const deleteBackup = (backup) => askToDelete({
  title: `Delete the backup ${backup.name}`, name: backup.name, after: showBackups,
  consequence: `This permanently deletes this backup of ${
    backup.wholeCluster ? "the whole cluster, with its backup of each table" : `the table ${backup.table.name}`}.`,
  action: () => dynamodb("DeleteBackup", { BackupArn: arnOf(backup) }),
});

/** @param {Backup[]} histories @param {string} formation of this cluster */
const historyTable = (histories, formation) => table(histories, [
  ["Table", (history) => history.table.name],
  ["State", stateBadge],
  ["Restorable from", (history) => (isAvailable(history) ? earliestOf(history) : "–")],
  ["Stored until", (history) => (isAvailable(history) ? latestOf(history) : "–")],
  ["Days kept", (history) => String(history.retentionDays), "number"],
  ["Size", (history) => formatSize(Number(history.bytes)), "number"],
  ["Problem", problemOf],
  // The DynamoDB API restores by the table's name, which could select this cluster's table instead.
  ["", (history) => (![formation, "0"].includes(history.formation) ? "Of another cluster: use ringctl"
    : isAvailable(history) ? button("Restore to a time", () => restoreToTime(history), history.id) : ""), "number"],
], "No table has a history. Turn on point-in-time recovery on a table's page.");

/** @param {Backup[]} backups */
const backupTable = (backups) => table(backups, [
  ["Name", (backup) => backup.name],
  ["Table", (backup) => (backup.wholeCluster ? "whole cluster" : backup.table.name)],
  ["State", stateBadge],
  ["Time", (backup) => (Number(backup.timeUs) ? isoTime(backup.timeUs, Math.floor) : "–")],
  ["Size", (backup) => formatSize(Number(backup.bytes)), "number"],
  ["Problem", problemOf],
  // A part of a cluster's backup is deleted with the whole.
  ["", (backup) => (backup.state === "STATE_CREATING" ? "" : element("span", "",
    isAvailable(backup) && !backup.wholeCluster ? button("Restore", () => restoreBackup(backup), backup.id) : "",
    backups.some(({ id }) => id === backup.partOf) ? ""
      : button("Delete", () => deleteBackup(backup), backup.id))), "number"],
], "There are no backups.");

/** @type {() => Promise<void>} */
const showBackups = keepFresh("backups", async () => {
  tableNames = await tableNamesFor("backups") ?? [linkedTable ?? tableChoice.value].filter(Boolean);
  offer(tableChoice, "Choose a table…", tableNames, linkedTable);
  linkedTable = undefined;
  // The warnings come first, because they explain a location that cannot be listed.
  await fillIfAllowed("backup-warnings", async () => {
    const { hasStatus, warnings, alarms } = await describeCluster();
    const shown = hasStatus ? warnings.filter((text) => OWN_WARNING.test(text)) : alarms;
    fill("backup-warnings", ...shown.map((text) => alarm(text, "warn")));
  });
  await fillIfAllowed("schedule-list", async () => fill("schedule-list", await scheduleTable(showBackups)));
  /** @type {{backups: Backup[], formation: string}} */
  const { backups, formation } = await jobCall("ListBackups");
  backups.sort((a, b) => Number(b.timeUs) - Number(a.timeUs));
  fill("history-list", historyTable(backups.filter((backup) => backup.continuous), formation));
  fill("backup-list", backupTable(backups.filter((backup) => !backup.continuous)));
  const isBusy = isScheduleStarting || backups.some((backup) => backup.state === "STATE_CREATING");
  isScheduleStarting = false;
  return isBusy ? BUSY_REFRESH_MS : IDLE_REFRESH_MS;
});

/** @param {string} [name] of the table to back up */
export function openBackups(name = "") {
  linkedTable = name;
  offer(tableChoice, "Choose a table…", []);
}

function showNewSchedule() {
  isScheduleStarting = true; // Its first backup starts a moment later.
  return showBackups();
}

find("create-schedule", HTMLButtonElement).onclick =
  reporting(() => createSchedule(tableNames, tableChoice.value, showNewSchedule));

find("backup-form", HTMLFormElement).onsubmit = reporting(async () => {
  await dynamodb("CreateBackup", { TableName: tableChoice.value, BackupName: resourceName(nameInput, "backup") });
  nameInput.value = "";
  await showBackups();
});
