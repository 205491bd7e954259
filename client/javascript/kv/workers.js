// Lets worker threads release their locks and kept keys when the main thread ends the process. Node stops a worker
// without running its exit handlers, so the main thread first asks each worker that has claims to exit, and waits.
// The main thread never releases them itself: a worker that is still running could be using its lock.
const { performance, workerThreads } = require("../builtins.js");

// Each worker inherits a shared array under this name. Word 0 becomes 1 when the process ends. Each other word is 0, or
// the id of a thread with claims. Copies of the package share it, so another layout needs another name.
const NAME = "ringleader.claiming-threads.1";
const WORDS = 1024;

let isListening = false;

/** @returns {Int32Array | undefined} A worker lacks it if it started before the main thread loaded this package. */
function sharedWords() {
  return /** @type {any} */ (workerThreads.getEnvironmentData(NAME));
}

/**
 * @param {Int32Array} words
 * @param {number} waitMs
 */
function endWorkers(words, waitMs) {
  const deadline = performance.now() + waitMs;
  Atomics.store(words, 0, 1);
  Atomics.notify(words, 0);
  for (let place = 1; place < WORDS; place++) {
    const threadId = Atomics.load(words, place);
    if (threadId) Atomics.wait(words, place, threadId, Math.max(0, deadline - performance.now()));
  }
}

/** @param {number} waitMs Makes the main thread wait up to this long at its exit. */
function awaitWorkersAtExit(waitMs) {
  if (!workerThreads.isMainThread || sharedWords()) return;
  const words = new Int32Array(new SharedArrayBuffer(4 * WORDS));
  workerThreads.setEnvironmentData(NAME, words);
  process.on("exit", () => endWorkers(words, waitMs));
  // A worker that was terminated has left its id behind.
  process.on("worker", (worker) => {
    const { threadId } = worker;
    worker.once("exit", () => {
      for (let place = 1; place < WORDS; place++) Atomics.compareExchange(words, place, threadId, 0);
    });
  });
}

/** Notes that this thread has claims, if it is a worker. Returns a function that notes their end. */
function announceClaims() {
  const words = workerThreads.isMainThread ? undefined : sharedWords();
  if (!words) return () => {};
  if (!isListening) {
    isListening = true;
    // This wait does not keep the thread alive. In a worker, process.exit() ends only that thread.
    void Promise.resolve(Object(Atomics).waitAsync?.(words, 0, 0).value).then((ended) => ended && process.exit());
  }
  let place = 1;
  while (place < WORDS && Atomics.compareExchange(words, place, 0, workerThreads.threadId) !== 0) place++;
  return () => {
    if (place === WORDS) return;
    Atomics.store(words, place, 0);
    Atomics.notify(words, place);
  };
}

module.exports = { announceClaims, awaitWorkersAtExit };
