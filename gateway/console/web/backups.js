// The Backups page.

import { describeCluster, dynamodb, listTables } from "./api.js";
import { button, element, find, formatBytes, formatTime, reporting, showError, statusBadge, table } from "./dom.js";

/**
 * @typedef {{BackupArn: string, BackupName: string, TableName: string, BackupStatus: string, BackupType: string,
 *   BackupSizeBytes: number, BackupCreationDateTime: number}} Backup
 */

const REFRESH_MS = 2000;

const tableChoice = find("backup-table", HTMLSelectElement);
const nameInput = find("backup-name", HTMLInputElement);
let refreshTimer = 0;

/** @param {Backup} backup */
async function restore({ BackupArn, BackupName, TableName }) {
  const TargetTableName = prompt(`Restore ${BackupName} into a new table named:`, `${TableName}-restored`);
  if (!TargetTableName) return;
  await dynamodb("RestoreTableFromBackup", { BackupArn, TargetTableName });
  location.hash = `tables/${TargetTableName}`;
}

/** @param {Backup} backup */
async function remove({ BackupArn, BackupName, TableName }) {
  if (!confirm(`Permanently delete the backup ${BackupName} of the table ${TableName}?`)) return;
  await dynamodb("DeleteBackup", { BackupArn });
  await showBackups();
}

const actions = (/** @type {Backup} */ backup) =>
  element("span", "", button("Restore", () => restore(backup)), button("Delete", () => remove(backup)));

// The warnings come first, because they explain a location that cannot be listed.
async function showBackups() {
  const warnings = await describeCluster().then((cluster) => cluster.warnings, () => []);
  find("backup-warnings", HTMLElement).replaceChildren(
    ...warnings.map((/** @type {string} */ warning) => element("p", "alarm warn", warning)));
  /** @type {Backup[]} */
  const backups = [];
  let start;
  do {
    const page = await dynamodb("ListBackups", { BackupType: "ALL", ExclusiveStartBackupArn: start });
    backups.push(...page.BackupSummaries);
    start = page.LastEvaluatedBackupArn;
  } while (start);
  backups.sort((a, b) => b.BackupCreationDateTime - a.BackupCreationDateTime);
  find("backup-list", HTMLElement).replaceChildren(table(backups, [
    ["Name", (backup) => backup.BackupName],
    ["Table", (backup) => backup.TableName],
    ["State", (backup) => statusBadge(backup.BackupStatus)],
    ["Kind", (backup) => (backup.BackupType === "USER" ? "on demand" : "continuous")],
    ["Time", (backup) => formatTime(backup.BackupCreationDateTime)],
    ["Size", (backup) => formatBytes(backup.BackupSizeBytes), "number"],
    ["", (backup) => (backup.BackupType === "USER" && backup.BackupStatus === "AVAILABLE" ? actions(backup) : ""),
      "number"],
  ], "There are no backups."));
  clearTimeout(refreshTimer);
  if (backups.some((backup) => backup.BackupStatus === "CREATING") && !find("backups", HTMLElement).hidden) {
    refreshTimer = setTimeout(() => showBackups().catch(showError), REFRESH_MS);
  }
}

export async function openBackups() {
  const names = await listTables().catch(() => []);
  tableChoice.replaceChildren(...names.map((name) => new Option(name)));
  await showBackups();
}

find("backup-form", HTMLFormElement).onsubmit = reporting(async () => {
  await dynamodb("CreateBackup", { TableName: tableChoice.value, BackupName: nameInput.value });
  nameInput.value = "";
  await showBackups();
});
