// The kept results of one process, bounded in bytes.
const { copierOf } = require("./values.js");

const ENTRY_BYTES = 500;
const EXCHANGE_BYTES = 1000;
// An exchange has the request as text, and as objects that are much larger.
const INPUT_BYTES_PER_BYTE = 16;

/** @typedef {import("./rehearsal.js").Exchange} Exchange */
/**
 * @typedef {object} Result
 * @property {() => any} copy
 * @property {number} bytes
 * @property {object} board
 * @property {Uint8Array} ticket
 * @property {Exchange} [exchange] Only foreign middleware needs it.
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

  /**
   * @param {string} scope
   * @param {string} key
   */
  find(scope, key) {
    return this.#kept.get(scope + key);
  }

  /**
   * Keeps a copy of the output that was made of the reply. Returns the reason if it cannot.
   * @param {string} key
   * @param {any} output
   * @param {import("./connection.js").Reply} reply
   * @param {Exchange} [exchange]
   */
  keep(key, output, reply, exchange) {
    const { body } = reply;
    if (body.length > this.#bytesMax / 4) return "too_large";
    const held = { bytes: 0 };
    let copy;
    try {
      copy = copierOf(output, held);
    } catch {
      return "unknown_type";
    }
    const sent = exchange?.request.body.length;
    const bytes = held.bytes + (exchange ? EXCHANGE_BYTES + INPUT_BYTES_PER_BYTE * sent + body.length : 0);
    // A part of a Buffer would keep all of it alive.
    return this.keepCopier(key, copy, bytes, reply, exchange && { ...exchange, body: new Uint8Array(body) });
  }

  /**
   * Does the same with a function that copies the output, which takes `bytes`.
   * @param {string} key
   * @param {() => any} copy
   * @param {number} bytes
   * @param {import("./connection.js").Reply} reply
   * @param {Exchange} [exchange]
   */
  keepCopier(key, copy, bytes, { ticket, board = {}, scope }, exchange) {
    bytes += ENTRY_BYTES + 2 * key.length + ticket.length;
    if (bytes > this.#bytesMax / 4) return "too_large";
    this.#insert(scope + key, { exchange, copy, bytes, board, ticket: new Uint8Array(ticket), isUsed: false });
  }

  /**
   * @param {string} key
   * @param {Result} result
   */
  #insert(key, result) {
    // The results of a former connection are invalid.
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
