// Timers and sockets of the client never keep the process alive. A call that the program awaits does.
const { timers } = require("../builtins.js");

let awaited = 0;
/** @type {NodeJS.Timeout | undefined} */
let anchor;

/** Keeps the process alive until the matching releaseProcess(). */
function holdProcess() {
  if (awaited++ === 0) (anchor ??= timers.setInterval(() => {}, 1 << 30)).ref();
}

function releaseProcess() {
  if (--awaited === 0) anchor?.unref();
}

/**
 * @template Result
 * @param {Promise<Result>} promise
 */
async function keepingAlive(promise) {
  holdProcess();
  try {
    return await promise;
  } finally {
    releaseProcess();
  }
}

/**
 * Settles as the promise does, or resolves to undefined after the time or the abort.
 * @template Result
 * @param {Promise<Result> | undefined} promise
 * @param {number} ms
 * @param {AbortSignal} [signal]
 * @returns {Promise<Result | undefined>}
 */
async function within(promise, ms, signal) {
  let timer;
  let end = () => {};
  try {
    return await new Promise((resolve, reject) => {
      promise?.then(resolve, reject);
      end = () => resolve(undefined);
      if (signal?.aborted) end();
      signal?.addEventListener("abort", end);
      if (ms < 2 ** 31) timer = timers.setTimeout(end, Math.max(0, ms)).unref();
    });
  } finally {
    timers.clearTimeout(timer);
    signal?.removeEventListener("abort", end);
  }
}

/**
 * Resolves to false as soon as the signal is aborted.
 * @param {number} ms
 * @param {AbortSignal} [signal]
 */
async function sleep(ms, signal) {
  if (ms > 0) await within(undefined, ms, signal);
  return !signal?.aborted;
}

/** @param {string} message */
function warn(message) {
  process.emitWarning(message, "RingleaderWarning");
}

/**
 * Runs a callback of the program, whose failure must not end the caller.
 * @param {((argument: any) => unknown) | undefined} callback
 * @param {unknown} argument
 */
function notify(callback, argument) {
  const report = (/** @type {unknown} */ error) => warn(`A callback has failed: ${error}`);
  if (callback) Promise.resolve(argument).then(callback).catch(report);
}

module.exports = { holdProcess, keepingAlive, notify, releaseProcess, sleep, warn, within };
