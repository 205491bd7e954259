// The kept results of one process, bounded in bytes.

/**
 * @typedef {object} Result
 * @property {() => any} copy
 * @property {number} bytes
 * @property {object} board
 * @property {Uint8Array} ticket
 * @property {import("./transport.js").Binding} binding
 * @property {any} endpoint The value of the client's endpoint provider.
 * @property {boolean} isUsed
 */

/** It evicts in the order of insertion, and gives a used result a second chance. */
class Results {
  bytes = 0;
  #bytesMax;
  /** @type {object | undefined} */
  #board;
  /** @type {Map<string, Result>} */
  #kept = new Map();

  /** @param {number} bytesMax */
  constructor(bytesMax) {
    this.#bytesMax = bytesMax;
  }

  get entries() {
    return this.#kept.size;
  }

  /** @param {string} key */
  find(key) {
    return this.#kept.get(key);
  }

  /**
   * @param {string} key
   * @param {Result} result
   */
  keep(key, result) {
    if (result.bytes > this.#bytesMax / 4) return;
    // The results of a former connection would keep its shared memory mapped.
    if (result.board !== this.#board) this.clear();
    this.#board = result.board;
    this.bytes += result.bytes - (this.#kept.get(key)?.bytes ?? 0);
    this.#kept.delete(key);
    for (const [oldestKey, oldest] of this.#kept) {
      if (this.bytes <= this.#bytesMax) break;
      this.#kept.delete(oldestKey);
      if (oldest.isUsed) this.#kept.set(oldestKey, oldest);
      else this.bytes -= oldest.bytes;
      oldest.isUsed = false;
    }
    this.#kept.set(key, result);
  }

  clear() {
    this.#kept.clear();
    this.#board = undefined;
    this.bytes = 0;
  }
}

module.exports = { Results };
