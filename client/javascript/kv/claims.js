// Locks and kept keys. Each has one task that takes it, renews it and gives it up, so its calls never overlap.
const { crypto, performance } = require("../builtins.js");
const { ATTEMPT_MS, unknownOutcome } = require("./connection.js");
const {
  ConditionFailedError,
  LostError,
  RingleaderError,
  UnavailableError,
  UnknownOutcomeError,
} = require("./errors.js");
const { releaseAtExit } = require("./exit.js");
const { milliseconds } = require("./values.js");
const { keepingAlive, sleep, warn, within } = require("./waiting.js");

// The clean-up goes on for at least this long, also after a caller with a shorter timeout has stopped waiting.
const CLEAN_UP_MIN_MS = 10_000;
const wallNow = Date.now; // It escapes the fake timers of an application's tests.

/** @typedef {import("./connection.js").Connection} Connection */

/** Returns a function that tells the time since. It also asks the time of day, which counts the machine's sleep. */
function stopwatch() {
  const [began, beganWall] = [performance.now(), wallNow()];
  return () => Math.max(performance.now() - began, wallNow() - beganWall);
}

class Claim {
  #stopped = new AbortController();
  /** It is aborted at the loss, with a LostError, and at the release. */
  signal = this.#stopped.signal;
  /** @type {Promise<Error | undefined>} It resolves after the clean-up, to its error. */
  #finished = Promise.resolve(undefined);
  #subject;

  /**
   * @param {Connection} connection
   * @param {string} subject
   * @param {number} termMs
   */
  constructor(connection, subject, termMs) {
    this.connection = connection;
    this.#subject = subject;
    this.termMs = milliseconds("termMs", termMs, 3000, 3_600_000);
    // Two thirds of the term remain for a renewal, so it can try at least three servers.
    this.attemptMs = Math.min(ATTEMPT_MS, this.termMs / 5);
    this.cleanUpMs = Math.max(connection.timeoutMs, CLEAN_UP_MIN_MS);
  }

  async acquire() {}

  /** Renews until the stop, or throws the reason for the loss. */
  async maintain() {}

  /** @returns {[method: string, request: object] | undefined} The call that gives it up, if it needs one. */
  farewell() {
    return undefined;
  }

  isHeld() {
    return !this.signal.aborted;
  }

  /**
   * Resolves to whether it was acquired before the time or the abort. Otherwise it is given up in the background.
   * @param {number} waitMs
   * @param {AbortSignal} [signal]
   */
  async start(waitMs, signal) {
    this.connection.checkOpen();
    signal?.throwIfAborted();
    const acquired = this.acquire().then(() => true);
    this.#finished = this.#run(acquired);
    const isAcquired = await keepingAlive(within(acquired, waitMs, signal));
    if (!isAcquired) void this.stop();
    else this.connection.checkOpen();
    return isAcquired;
  }

  /** @param {Promise<unknown>} acquired */
  async #run(acquired) {
    const withdraw = releaseAtExit(this);
    this.connection.tasks.add(this);
    await acquired.then(
      () => this.maintain().catch((error) => this.lose(error.message)),
      () => this.#stopped.abort(),
    );
    const call = this.farewell();
    try {
      if (call)
        await this.connection.retry(...call, this.cleanUpMs, call[0] === "Unlock" ? this.attemptMs : ATTEMPT_MS);
    } catch (error) {
      return /** @type {Error} */ (error);
    } finally {
      withdraw();
      this.connection.tasks.delete(this);
    }
  }

  /** @param {string} cause */
  lose(cause) {
    this.#stopped.abort(new LostError(`${this.#subject} is lost: ${cause}`));
  }

  stop() {
    this.isHeld(); // It notices the end of the term.
    this.#stopped.abort();
    return this.#finished;
  }

  async release() {
    const finished = this.stop().then((error) => ({ error }));
    if (this.signal.reason instanceof LostError) throw this.signal.reason;
    const late = new UnavailableError("No server has answered in time.");
    const { error } = (await keepingAlive(within(finished, this.connection.timeoutMs))) ?? { error: late };
    if (error instanceof ConditionFailedError) throw new LostError(`${this.#subject} was lost: ${error.message}`);
    // The program can do nothing about a failure, and an exception would hide the result of its work.
    if (error) warn(`${this.#subject} may not have been released, and then ends with its term: ${error.message}`);
  }
}

class LockClaim extends Claim {
  token = 0n;
  /** @type {any} */
  holding;
  /** @type {(() => number) | undefined} The time since the sending of the last successful renewal. */
  #elapsed;
  #request;
  #waitEnds;
  #remove;

  /**
   * @param {Connection} connection
   * @param {{name: string, table: string}} lock
   * @param {{value: Buffer, termMs: number, waitMs?: number, remove: boolean}} options
   */
  constructor(connection, lock, { value, termMs, waitMs, remove }) {
    super(connection, `the lock ${JSON.stringify(lock.name)}`, termMs);
    /** @type {Record<string, unknown>} */
    const request = { lock, value, client: connection.name, termMs: this.termMs };
    this.#request = request;
    this.#remove = remove;
    this.#waitEnds = waitMs === undefined ? Infinity : performance.now() + milliseconds("waitMs", waitMs);
  }

  async acquire() {
    for (let failures = 0; await sleep(this.connection.pauseMs(failures), this.signal);) {
      try {
        if (!this.holding) {
          await this.#awaitOffer();
          failures = 0;
        }
        if (await this.#accept()) return;
      } catch (error) {
        failures++;
        if (this.signal.aborted) break;
        if (!(error instanceof UnavailableError) || performance.now() > this.#waitEnds + this.connection.timeoutMs)
          throw error;
      }
    }
    throw new RingleaderError("the client was closed during the wait for a lock");
  }

  async #awaitOffer() {
    if (this.#waitEnds < Infinity) this.#request.waitMs = Math.ceil(Math.max(0, this.#waitEnds - performance.now()));
    await this.connection.stream("Lock", this.#request, this.signal, ({ place, offer, token }) => {
      this.#request.place = place ?? this.#request.place;
      if (offer) [this.holding, this.token] = [offer, token];
      return offer;
    });
  }

  async #accept() {
    try {
      const elapsed = await this.#renew(this.attemptMs);
      // After a pause of this process, the program would get a lock that is nearly over.
      if (elapsed() < this.termMs / 3) this.#elapsed = elapsed;
    } catch (error) {
      if (!(error instanceof ConditionFailedError)) throw error;
      this.holding = undefined;
    }
    return Boolean(this.#elapsed);
  }

  /** @param {number} limitMs */
  async #renew(limitMs) {
    const [elapsed, request] = [stopwatch(), { holding: this.holding, termMs: this.termMs }];
    await this.connection.send("Renew", request, { silenceMs: limitMs, limitMs, signal: this.signal });
    return elapsed;
  }

  /** Loses the lock if its term is over, so that a late answer revives nothing. */
  #leftMs() {
    const leftMs = this.termMs - (this.#elapsed?.() ?? 0);
    if (leftMs <= 0) this.lose(`no renewal has succeeded for ${this.termMs} ms`);
    return leftMs;
  }

  isHeld() {
    return this.#leftMs() > 0 && !this.signal.aborted;
  }

  async maintain() {
    for (let failures = 0; this.isHeld();) {
      const earlyMs = this.#leftMs() - (this.termMs * 2) / 3;
      try {
        if (earlyMs > 0) {
          await sleep(Math.min(earlyMs, 1000), this.signal); // A timer does not count the machine's sleep.
        } else {
          const elapsed = await this.#renew(Math.min(this.attemptMs, this.#leftMs()));
          if (this.isHeld()) [this.#elapsed, failures] = [elapsed, 0];
        }
      } catch (error) {
        if (!(error instanceof UnavailableError)) throw error;
        await sleep(Math.min(this.connection.pauseMs(++failures), this.#leftMs()), this.signal);
      }
    }
  }

  /** @returns {[string, object] | undefined} It also follows a loss, because a renewal may have extended the lock. */
  farewell() {
    return this.holding && ["Unlock", { holding: this.holding, remove: this.#remove }];
  }
}

class KeyClaim extends Claim {
  #request;
  #sentAt = performance.now();
  #mayExist = false;

  /**
   * @param {Connection} connection
   * @param {{bucket: string, key: string, value: Buffer}} entry
   * @param {number} termMs
   */
  constructor(connection, entry, termMs) {
    super(connection, `the kept key ${JSON.stringify(entry.key)} of ${entry.bucket}`, termMs);
    this.#request = { ...entry, owner: crypto.randomBytes(8).readBigUInt64LE() | 1n, termMs: this.termMs };
  }

  /** @param {AbortSignal} [signal] */
  async keep(signal) {
    if (await this.start(this.connection.timeoutMs, signal)) return;
    throw unknownOutcome("Keep", signal?.reason ?? new UnavailableError("No server has answered in time."));
  }

  /** It outlasts its caller, because the deletion must not overtake it. */
  async acquire() {
    this.#mayExist = true;
    await this.connection.retry("Keep", this.#request, this.cleanUpMs).catch((error) => {
      this.#mayExist = error instanceof UnknownOutcomeError;
      throw error;
    });
  }

  async maintain() {
    const [renewal, timeoutMs] = [{ ...this.#request, isRenewal: true }, Math.min(this.termMs, CLEAN_UP_MIN_MS)];
    for (let due = this.#sentAt + this.termMs / 3; await sleep(due - performance.now(), this.signal);) {
      due = performance.now() + this.termMs / 3;
      await this.connection.retry("Keep", renewal, timeoutMs, this.attemptMs).catch((error) => {
        if (!(error instanceof UnknownOutcomeError || error instanceof UnavailableError)) throw error;
        due = performance.now() + this.connection.pauseMs(100);
      });
    }
  }

  /** @returns {[string, object] | undefined} */
  farewell() {
    const { bucket, key, owner: ifOwner } = this.#request;
    return this.#mayExist && !(this.signal.reason instanceof LostError)
      ? ["Delete", { bucket, key, ifOwner }]
      : undefined;
  }
}

/** The program's handle of a claim. */
class Held {
  #claim;

  /** @param {Claim} claim */
  constructor(claim) {
    this.#claim = claim;
    this.signal = claim.signal;
  }

  isHeld() {
    return this.#claim.isHeld();
  }

  release() {
    return this.#claim.release();
  }

  [Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose")]() {
    return this.release();
  }
}

class Lock extends Held {
  #holding;

  /** @param {LockClaim} claim */
  constructor(claim) {
    super(claim);
    this.token = claim.token;
    this.#holding = claim.holding;
  }

  /** @param {any} lock */
  static holdingOf(lock) {
    if (Object(lock) === lock && #holding in lock) return lock.#holding;
    throw new TypeError("ifHeld() takes the result of `await client.lock()`.");
  }

  check() {
    const { lock, holder } = this.#holding;
    const key = { TableName: lock.table || "ringleader-locks", Key: { name: { S: lock.name } } };
    const values = { ":holder": { N: String(holder) } };
    return { ConditionCheck: { ...key, ConditionExpression: "holder = :holder", ExpressionAttributeValues: values } };
  }
}

module.exports = { Held, KeyClaim, Lock, LockClaim };
