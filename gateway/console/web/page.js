// Keeps the open page fresh, shows its age, and marks it as old while it cannot be read.

import { abandonReads, AbandonedRead, ApiError, checkServer, silentServer } from "./api.js";
import { fill, find, formatTime, messageOf, note, sentence } from "./dom.js";

/**
 * The start of a read: by performance.now() for its age, and in seconds since 1970 for its time of day.
 * @typedef {{ms: number, time: number}} Moment
 */
/**
 * @typedef {object} Hooks
 * @property {() => void} [whenOld] Withdraws what must not stay on an old page.
 * @property {() => void} [whenAsked] Makes the next read include the content that is read only on request.
 * @property {() => Moment | undefined} [requestedAt] When the read of that content began.
 */
/**
 * @typedef {object} Page
 * @property {HTMLElement} section
 * @property {() => Promise<number>} read
 * @property {Hooks} hooks
 * @property {Moment} [readAt] When the last successful read began.
 * @property {boolean} [isCurrent] A read has succeeded since the page was opened, or since its tab was hidden.
 * @property {Moment} [reading]
 * @property {unknown} [error] of the last read
 */

const TICK_MS = 500;
const RETRY_MS = 2000;
const READ_MS_MAX = 4000; // After this time, the content counts as old although its read may still succeed.

/** @type {Map<string, Page>} */
const pages = new Map();
/** @type {Page | undefined} */
let opened;
let timer = 0;
/** The refusals since the page was opened, by the name of their read. @type {Map<string, ApiError>} */
const refusals = new Map();

/** @param {unknown} error @returns {error is ApiError} */
const isRefusal = (error) => error instanceof ApiError && error.isRefusal;

/** @returns {Moment} */
export const now = () => ({ ms: performance.now(), time: Date.now() / 1000 });

/** @param {number} seconds */
const formatAge = (seconds) => (seconds < 120 ? `${Math.floor(seconds)} s` : `${Math.floor(seconds / 60)} min`);

function showAge() {
  if (!opened) return;
  const { section, hooks, reading, error } = opened;
  const readAt = hooks.requestedAt?.() ?? opened.readAt;
  const isSlow = reading && performance.now() - reading.ms > READ_MS_MAX;
  const trouble = silentServer() ?? error ?? (isSlow ? "The cluster has not answered yet." : undefined);
  if (trouble && !section.classList.contains("old")) hooks.whenOld?.();
  section.classList.toggle("old", Boolean(trouble));
  section.classList.toggle("stale", Boolean(trouble) || !opened.isCurrent);
  fill("age", readAt ? `Updated ${formatAge((performance.now() - readAt.ms) / 1000)} ago` : "Not read yet");
  const since = readAt ? `This page is old: it is from ${formatTime(readAt.time)}. ` : "";
  fill("error", ...trouble ? [since, sentence(messageOf(trouble))] : []);
}

/** @param {Page} page */
async function readPage(page) {
  clearTimeout(timer);
  const reading = page.reading = now();
  let pauseMs = RETRY_MS;
  try {
    pauseMs = await page.read();
    Object.assign(page, { readAt: reading, isCurrent: true, error: undefined });
    page.section.classList.remove("old");
  } catch (error) {
    if (error instanceof AbandonedRead) return;
    page.error = error;
  }
  if (page !== opened || page.reading !== reading) return;
  page.reading = undefined;
  showAge();
  // Each further attempt would add a refusal to the audit trail.
  if (!isRefusal(page.error)) timer = setTimeout(() => document.hidden || readPage(page), pauseMs);
}

/** @param {Page | undefined} page */
async function refresh(page) {
  if (!page || page !== opened) return;
  abandonReads();
  await readPage(page);
}

/**
 * Registers the page with this id, and returns a function that reads it now and then repeatedly while it is visible.
 * That function ends the earlier reads, so a late answer never overwrites a newer one. It reports errors itself.
 * @param {string} id
 * @param {() => Promise<number>} read Fills the page, and returns the pause before the next read in milliseconds.
 * @param {Hooks} hooks
 */
export function keepFresh(id, read, hooks = {}) {
  const page = { section: find(id, HTMLElement), read, hooks };
  pages.set(id, page);
  return () => refresh(page);
}

/**
 * Keeps the open page's settings in its address, so that a reload or a link restores them.
 * @param {string} path @param {Record<string, string>} settings
 */
export function rememberSettings(path, settings) {
  const query = String(new URLSearchParams(Object.entries(settings).filter(([, value]) => value)));
  history.replaceState(null, "", `#${path}${query && `?${query}`}`);
}

/**
 * Keeps a search in the browser's history, so that Back and a reload restore it from `history.state`. Unlike the
 * address, that state cannot be chosen by a link on another site.
 * @param {object | null} search
 */
export const rememberSearch = (search) => history.replaceState(search, "");

/** Shows and reads the page with this id. @param {string} id */
export function openPage(id) {
  opened = pages.get(id);
  for (const page of pages.values()) {
    page.section.hidden = page !== opened;
    Object.assign(page, { isCurrent: false, reading: undefined, error: undefined });
  }
  refusals.clear();
  showAge();
  refresh(opened);
}

/**
 * Makes a read that the page can do without. Returns nothing if the user's policies refuse it, and does not repeat
 * it then. Any other failure is the page's, including keys that the cluster no longer accepts.
 * @template T @param {string} name @param {() => Promise<T>} read
 */
export async function ifAllowed(name, read) {
  try {
    return refusals.has(name) ? undefined : await read();
  } catch (error) {
    if (!isRefusal(error) || !error.isDenial) throw error;
    refusals.set(name, error);
    return undefined;
  }
}

/**
 * Fills a part of a page, or shows there why the user may not read it.
 * @param {string} id @param {() => Promise<void>} read
 */
export async function fillIfAllowed(id, read, name = id) {
  await ifAllowed(name, read);
  if (refusals.has(name)) fill(id, note(messageOf(refusals.get(name))));
}

/** Reads the open page again, unless it is being read or was refused. */
function resume() {
  if (opened && !opened.reading && !isRefusal(opened.error)) readPage(opened);
}

/** Starts to watch the server. Its checks need no permission, and do not wait for the cluster. */
export function watchServer() {
  let wasSilent = false;
  setInterval(() => {
    if (document.hidden) return;
    checkServer();
    if (wasSilent && !silentServer()) resume();
    wasSilent = Boolean(silentServer());
    showAge();
  }, TICK_MS);
  document.addEventListener("visibilitychange", () => {
    if (document.hidden || !opened) return;
    opened.isCurrent = false;
    resume();
    showAge();
  });
  find("refresh", HTMLButtonElement).onclick = () => {
    refusals.clear();
    opened?.hooks.whenAsked?.();
    refresh(opened);
  };
  find("freshness", HTMLElement).hidden = false;
}
