// Starts the console: the login, the choice of page by the URL's fragment, and the polling of the cluster's state.

import { openActivity } from "./activity.js";
import { ApiError, describeCluster, needsLogin, signIn } from "./api.js";
import { openBackups } from "./backups.js";
import { openBuckets } from "./buckets.js";
import { openClients } from "./clients.js";
import { showOverview, showPartitions } from "./cluster.js";
import { fill, find, reporting, showError } from "./dom.js";
import { openItems } from "./items.js";
import { openJobs } from "./jobs.js";
import { openLocks } from "./locks.js";
import { openRedis } from "./redis.js";
import { openRegions } from "./regions.js";
import { openStream } from "./stream.js";
import { openTables, showTableLoads } from "./tables.js";
import { openTriggers } from "./triggers.js";

/** @typedef {import("./api.js").Cluster} Cluster */

const POLL_MS = 2000;
const POLL_MS_PER_PARTITION = 2; // The answer grows with the map, so a large cluster is polled less often.
// The names in a fragment reach a PartiQL statement, so only the characters of table and index names pass.
const FRAGMENT = /^#([a-z]+)(?:\/([\w.-]+))?(?:\/([\w.-]+))?\/?$/;

/**
 * `open` runs when the user comes to a page, and `show` after each poll. A page with only `show` is useless without
 * the cluster's state.
 * @type {Record<string, {open?: (table?: string, index?: string) => Promise<void>, show?: (cluster: Cluster) => void}>}
 */
const PAGES = {
  overview: { show: showOverview },
  partitions: { show: showPartitions },
  activity: { open: openActivity },
  clients: { open: openClients },
  tables: { open: openTables, show: showTableLoads },
  items: { open: openItems },
  stream: { open: openStream },
  buckets: { open: openBuckets },
  locks: { open: openLocks },
  redis: { open: openRedis },
  backups: { open: openBackups },
  jobs: { open: openJobs },
  triggers: { open: openTriggers },
  regions: { open: openRegions },
};

let page = "overview";
/** @type {Cluster | undefined} */
let cluster;
/** @type {unknown} */
let pollError;

function showPage() {
  const { open, show } = PAGES[page];
  for (const name in PAGES) find(name, HTMLElement).hidden = name !== page || (!open && !cluster);
  if (cluster) show?.(cluster);
  if (open) return;
  showError(pollError);
  find(page, HTMLElement).classList.toggle("stale", pollError !== undefined);
}

async function navigate() {
  const [, name = "", table, index] = FRAGMENT.exec(location.hash) ?? [];
  page = Object.hasOwn(PAGES, name) ? name : "overview";
  for (const tab of find("menu", HTMLElement).querySelectorAll("a")) {
    tab.setAttribute("aria-current", String(tab.hash === `#${page === "stream" ? "tables" : page}`));
  }
  showPage();
  await PAGES[page].open?.(table, index);
}

async function poll() {
  if (!document.hidden) {
    try {
      cluster = await describeCluster();
      pollError = undefined;
    } catch (error) {
      pollError = error;
    }
    showPage();
  }
  if (pollError instanceof ApiError && pollError.isRefusal) return;
  setTimeout(poll, Math.max(POLL_MS, POLL_MS_PER_PARTITION * (cluster?.partitions.length ?? 0)));
}

/** @param {string} caller */
async function start(caller) {
  fill("caller", caller);
  find("menu", HTMLElement).hidden = false;
  onhashchange = reporting(navigate);
  find("partition-order", HTMLSelectElement).onchange = showPage;
  await Promise.all([navigate(), poll()]);
}

const login = find("login", HTMLFormElement);
const signOut = find("sign-out", HTMLButtonElement);
login.onsubmit = reporting(async () => {
  const value = (/** @type {string} */ id) => find(id, HTMLInputElement).value.trim();
  login.inert = true;
  const caller = await signIn(value("key-id"), value("secret"), value("token")).finally(() => { login.inert = false; });
  login.reset();
  login.hidden = true;
  signOut.hidden = false;
  await start(caller);
});
// Reloading drops the keys together with everything that was read with them.
signOut.onclick = () => location.reload();

try {
  if (await needsLogin()) {
    login.hidden = false;
    find("key-id", HTMLInputElement).focus();
  } else {
    await start("Open cluster, no login");
  }
} catch (error) {
  showError(error);
}
