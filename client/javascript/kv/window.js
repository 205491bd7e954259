// Limits the calls that have been sent and that the server has not started (client/streams.md).

const WINDOW_MIN = 32 << 10;
const CALL_COST = 256; // beside the bytes of its request
const PROMPT_START_MS = 500;

/** @param {Buffer} request */
function costOf(request) {
  return request.length + CALL_COST;
}

class Window {
  size = WINDOW_MIN;
  /** The cost of the calls that have not started. */
  pending = 0;
  /** The time at which the server last reported a start. */
  startedAt = 0;
  #sizeMax = WINDOW_MIN;

  get room() {
    return this.size - this.pending;
  }

  get wantsReport() {
    return 2 * this.pending >= this.size;
  }

  /** @param {number} sizeMax The server's limit. */
  limit(sizeMax) {
    this.#sizeMax = Math.max(sizeMax, WINDOW_MIN);
    this.size = Math.min(this.size, this.#sizeMax);
  }

  /**
   * Takes the time that the calls of one message have needed to start.
   * @param {number} cost
   * @param {number} delayMs
   */
  adapt(cost, delayMs) {
    const change = delayMs <= PROMPT_START_MS ? cost : -Math.ceil(cost / 2);
    this.size = Math.max(WINDOW_MIN, Math.min(this.size + change, this.#sizeMax));
  }
}

module.exports = { Window, costOf };
