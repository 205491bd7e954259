// Starts the console: the login, and the choice of page by the URL's fragment.

import "./activity.js";
import { needsLogin, signIn } from "./api.js";
import { openBackups } from "./backups.js";
import { openBuckets } from "./buckets.js";
import "./clients.js";
import "./cluster.js";
import { fill, find, messageOf } from "./dom.js";
import { closeDialogs, mayLeavePage, reporting } from "./forms.js";
import { openItems } from "./items.js";
import "./jobs.js";
import { openLocks } from "./locks.js";
import { openPage, rememberSearch, watchServer } from "./page.js";
import { openRedis } from "./redis.js";
import "./regions.js";
import { openStream } from "./stream.js";
import { offerTableField } from "./table_names.js";
import { openTables } from "./tables.js";
import "./triggers.js";

// The names in a fragment reach a PartiQL statement, so only the characters of table and index names pass.
const FRAGMENT = /^#([a-z]+)(?:\/([\w.-]+))?(?:\/([\w.-]+))?\/?(?:\?(.*))?$/;
const RETRY_MS = 2000;

/**
 * Each page has its section of index.html and its call of keepFresh. These also reset themselves when they open.
 * @type {Record<string, (table: string | undefined, index: string | undefined, settings: URLSearchParams) => void>}
 */
const OPENERS = {
  tables: openTables, items: openItems, stream: openStream, buckets: openBuckets, locks: openLocks, redis: openRedis,
  backups: openBackups,
};

function navigate() {
  const [, name = "", table, index, query] = FRAGMENT.exec(location.hash) ?? [];
  const page = document.getElementById(name)?.tagName === "SECTION" ? name : "overview";
  for (const tab of find("menu", HTMLElement).querySelectorAll("a")) {
    tab.setAttribute("aria-current", String(tab.hash === `#${page === "stream" ? "tables" : page}`));
  }
  document.title = [table, page[0].toUpperCase() + page.slice(1), "Ringleader"].filter(Boolean).join(" · ");
  closeDialogs();
  offerTableField();
  OPENERS[page]?.(table, index, new URLSearchParams(query));
  openPage(page);
}

/** @param {string} caller */
function start(caller) {
  fill("caller", caller);
  find("menu", HTMLElement).hidden = false;
  onhashchange = () => mayLeavePage() && navigate();
  watchServer();
  navigate();
}

const login = find("login", HTMLFormElement);
const signOut = find("sign-out", HTMLButtonElement);
login.onsubmit = reporting(async () => {
  const value = (/** @type {string} */ id) => find(id, HTMLInputElement).value.trim();
  const caller = await signIn(value("key-id"), value("secret"), value("token"));
  login.reset();
  login.hidden = true;
  signOut.hidden = false;
  start(caller);
});
// Reloading drops the keys together with everything that was read with them.
signOut.onclick = () => {
  rememberSearch(null);
  location.reload();
};

async function connect() {
  try {
    login.hidden = !await needsLogin();
  } catch (error) {
    fill("error", messageOf(error));
    setTimeout(connect, RETRY_MS);
    return;
  }
  fill("error");
  if (login.hidden) start("Open cluster, no login");
  else find("key-id", HTMLInputElement).focus();
}

find("loading", HTMLElement).remove();
connect();
