// Gathers calls into the messages of the method Exchange, by the rules of client/streams.md.
const { performance, timers } = require("../builtins.js");
const { CallStream, MESSAGE_CALLS_MAX } = require("./call-stream.js");
const { REFUSED } = require("./stream.js");
const { Window, costOf } = require("./window.js");

const UPLOAD_BYTES_PER_MS = 16; // of the slowest link that must work
const MESSAGE_BYTES = 16 << 10;
const CALL_BYTES = 24; // at most, around a request in its message

/** @typedef {import("./attempt.js").Attempt} Attempt */

/** The calls, or the watches, that wait for the window of one channel. */
class Exchange {
  window = new Window();
  /** @type {CallStream | undefined} The stream that takes further calls. */
  newest;
  /** @type {Set<Attempt>} Their timeouts run while they wait, so they go before the others. */
  #urgent = new Set();
  /** @type {Set<Attempt>} */
  #patient = new Set();
  #isDue = false;
  #sentAt = 0;
  /** The time by which the slowest link has carried the last message. Nothing shows progress until then. */
  uploadEndsAt = 0;

  /** @param {import("./channel.js").Channel} channel */
  constructor(channel) {
    this.channel = channel;
  }

  /** When the queue last moved. A sending counts too, because the program may block while it starts a burst. */
  get movedAt() {
    return Math.max(this.window.startedAt, this.#sentAt);
  }

  /** @param {Attempt} attempt */
  add(attempt) {
    (attempt.isPatient ? this.#patient : this.#urgent).add(attempt);
    this.resume();
  }

  /** @param {Attempt} attempt */
  remove(attempt) {
    (attempt.isPatient ? this.#patient : this.#urgent).delete(attempt);
  }

  /** Sends the waiting calls at the end of this turn of the event loop, whose other callbacks may add more. */
  resume() {
    if (this.#isDue || this.#urgent.size + this.#patient.size === 0) return;
    this.#isDue = true;
    timers.setImmediate(() => this.#sendWaiting());
  }

  retire() {
    this.newest?.closeIfUnused();
    this.resume();
  }

  #sendWaiting() {
    this.#isDue = false;
    for (const queue of [this.#urgent, this.#patient]) {
      while (queue.size > 0) {
        if (this.channel.isRetired || !this.channel.servesExchange) return this.#evict();
        if (this.window.room <= 0) return;
        const [first] = queue;
        const stream = this.#streamFor(first);
        if (!stream) return this.#evict();
        this.#sendMessage(queue, stream);
      }
    }
  }

  /** Lets the waiting calls find another way. The refusal makes them back off if each new connection is retired. */
  #evict() {
    for (const attempt of [...this.#urgent, ...this.#patient]) {
      if (this.channel.isRetired) attempt.onStatus(REFUSED, "the connection has ended before the call was sent");
      else attempt.dispatch();
    }
  }

  /** @param {Attempt} attempt Returns nothing if that needs a stream for which the channel has no room. */
  #streamFor(attempt) {
    const old = this.newest;
    if (old?.takes(attempt, 0)) return old;
    this.newest = undefined;
    old?.closeIfUnused();
    return (this.newest = this.channel.hasRoom ? CallStream.open(this, attempt.metadata) : undefined);
  }

  /**
   * Sends the first calls of a queue. One that exceeds the room of a new stream is the only call of that stream, so a
   * proxy's refusal hits no other.
   * @param {Set<Attempt>} queue
   * @param {CallStream} stream
   */
  #sendMessage(queue, stream) {
    /** @type {Attempt[]} */
    const attempts = [];
    const now = (this.#sentAt = performance.now());
    let [bytes, room] = [0, this.window.room];
    for (const attempt of queue) {
      if (attempts.length === MESSAGE_CALLS_MAX || bytes >= MESSAGE_BYTES || room <= 0) break;
      if (attempts.length > 0 && !stream.takes(attempt, bytes)) break;
      if (!attempt.takeTurn(now)) break;
      attempts.push(attempt);
      bytes += attempt.request.length + CALL_BYTES;
      room -= costOf(attempt.request);
    }
    this.uploadEndsAt = now + bytes / UPLOAD_BYTES_PER_MS;
    if (attempts.length > 0) stream.send(attempts, now);
  }
}

module.exports = { Exchange, UPLOAD_BYTES_PER_MS };
