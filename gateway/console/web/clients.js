// The Clients page: the caching clients for which writes have waited longest.

import { listCacheClients } from "./api.js";
import { element, fill, formatNumber, note, table } from "./dom.js";
import { keepFresh } from "./page.js";
import { storedText } from "./text.js";

/**
 * The messages of cache_clients.proto.
 * @typedef {{id: string, name: string, principal: string, peer: string, sessions: number, leases: string,
 *   waits: string, waitedUs: string, probationSeconds: number, blockedSessions: number}} Holder
 * @typedef {{clients: Holder[], total: number, failures: string[]}} Clients
 */

const REFRESH_MS = 3000;

/** Uses the words of `ringctl cache clients`. @param {Holder} row */
function stateOf({ sessions, blockedSessions, probationSeconds }) {
  if (!sessions) return "disconnected";
  if (blockedSessions) return blockedSessions === sessions ? "blocked" : "partly blocked";
  return probationSeconds ? `probation, ${probationSeconds} s` : "ok";
}

keepFresh("clients", async () => {
  const { clients, total, failures } = await listCacheClients();
  fill("client-list", table(clients, [
    ["Client", (row) => element("div", "prose", storedText(row.name || "–"), element("div", "muted", row.id))],
    ["State", stateOf],
    ["Leases", (row) => formatNumber(Number(row.leases)), "number"],
    ["Waits", (row) => formatNumber(Number(row.waits)), "number"],
    ["Delay", (row) => `${formatNumber(Number(row.waitedUs) / 1000)} ms`, "number"],
    ["Address", (row) => element("div", "prose", row.peer, element("div", "muted", row.principal))],
  ], "No client caches items."));
  const notes = failures.map((failure) => `The list lacks ${failure}.`);
  if (total > clients.length) notes.push(`${total - clients.length} more clients have caused less delay.`);
  fill("client-notes", notes.length ? note(notes.join(" ")) : "");
  return REFRESH_MS;
});
