// Ends the attempts that are overdue. They share one timer, because nearly all of them end long before it fires.
const { performance, timers } = require("../builtins.js");

// A check visits every attempt, so attempts that are due close together are checked together.
const CHECK_GAP_MS = 20;

/** @typedef {{dueAt(): number, expire(): void}} Timed */

class Watchdog {
  /** @type {Set<Timed>} */
  #attempts = new Set();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  #checksAt = Infinity;

  get isEmpty() {
    return this.#attempts.size === 0;
  }

  /**
   * Watches an attempt, or notes that it may be due earlier than before.
   * @param {Timed} attempt
   * @param {number} dueAt
   */
  watch(attempt, dueAt) {
    this.#attempts.add(attempt);
    this.#checkBy(dueAt);
  }

  /** @param {Timed} attempt */
  forget(attempt) {
    this.#attempts.delete(attempt);
  }

  /** @param {number} time */
  #checkBy(time) {
    if (time >= this.#checksAt) return;
    this.#checksAt = time;
    timers.clearTimeout(this.#timer);
    // The immediate comes after the sockets are read, so no server is blamed for a blocked event loop.
    const checkSoon = () => timers.setImmediate(() => this.#check());
    this.#timer = timers.setTimeout(checkSoon, Math.max(1, Math.ceil(time - performance.now()))).unref();
  }

  #check() {
    const now = performance.now();
    let earliest = Infinity;
    this.#checksAt = Infinity;
    for (const attempt of this.#attempts) {
      const dueAt = attempt.dueAt();
      if (dueAt <= now) attempt.expire();
      else earliest = Math.min(earliest, dueAt);
    }
    this.#checkBy(Math.max(earliest, now + CHECK_GAP_MS));
  }
}

module.exports = { Watchdog };
