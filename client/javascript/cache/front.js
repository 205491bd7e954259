// Answers reads from memory or from the agent before they enter the SDK's stack, and keeps results with a ticket.
const { performance, timers } = require("../builtins.js");
const { addon } = require("./addon.js");
const { Kind } = require("./connection.js");
const { addAll, foreignEntriesOf, ownersOf, snapshotOf } = require("./middleware.js");
const { nameOf } = require("./network.js");
const { rehearse } = require("./rehearsal.js");
const { CALL, UNANSWERED, isSameKeys } = require("./transport.js");
const { copierOf, keyOf } = require("./values.js");

// Promises alone never let timers and sockets run, so hits wait for the event loop this often.
const TURN_MS = 1;
// Watching the event loop costs it a turn, so only some hits do it.
const HITS_PER_WATCH = 8;

/** @typedef {import("./transport.js").Call} Call */
/**
 * @typedef {object} Read
 * @property {any} client
 * @property {Function} send The SDK's method.
 * @property {any} command
 * @property {any} options
 * @property {import("./middleware.js").Stack} stack
 * @property {import("./middleware.js").Entry[]} own The command's middleware.
 * @property {boolean} isWatched Foreign middleware must see the read.
 * @property {string} origin The holder of its grant.
 * @property {string} shape Reads with equal shapes make equal results of equal inputs.
 */

/**
 * The commands that have been sent. A bundler may change the names of their classes. `kind` is 0 for other operations
 * than reads, and `resolve` is the SDK's resolveMiddleware.
 * @type {WeakMap<Function, {kind: number, resolve: Function}>}
 */
const readClasses = new WeakMap();
let lastReadClass = 0;
/** @type {Promise<void> | undefined} */
let nextTurn;
let turnBegan = 0;
let hits = 0;

/** @param {number} now Returns a promise if hits have kept the event loop waiting. */
function overdueTurn(now) {
  if (nextTurn) return now - turnBegan > TURN_MS ? nextTurn : undefined;
  if (++hits % HITS_PER_WATCH !== 0) return;
  turnBegan = now;
  nextTurn = new Promise((resolve) => timers.setImmediate(() => resolve((nextTurn = undefined))));
}

/** @param {any} command The last is the SDK's prototype. */
function resolversOf(command) {
  return ownersOf(command, "resolveMiddleware");
}

/** @param {any} command Returns a command of its class with a copy of its input, which no caller can change. */
function privateCopyOf(command) {
  const input = copierOf(command.input, { bytes: 0 })();
  const copy = new (resolversOf(command).at(-1).constructor)(input);
  for (const name of Object.keys(command)) if (!(name in copy)) copy[name] = command[name];
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(command));
}

class Front {
  #config;
  #transport;
  #results;
  #counters;
  #skipsMiddleware;

  /**
   * @param {any} config
   * @param {import("./transport.js").Transport} transport
   * @param {import("./statistics.js").Counters} counters
   * @param {boolean} skipsMiddleware
   */
  constructor(config, transport, counters, skipsMiddleware) {
    this.#config = config;
    this.#transport = transport;
    this.#results = transport.store.results;
    this.#counters = counters;
    this.#skipsMiddleware = skipsMiddleware;
  }

  /** @param {any} command */
  mayAnswer(command) {
    const input = command?.input;
    const mayRead = input && (input.Key || input.RequestItems || input.KeyConditionExpression || input.KeyConditions);
    return mayRead && readClasses.get(command.constructor)?.kind !== 0 && command.middlewareStack;
  }

  /**
   * @param {any} client
   * @param {Function} send
   * @param {any} command
   * @param {any} options
   */
  async read(client, send, command, options) {
    const stack = snapshotOf(client.middlewareStack);
    const own = foreignEntriesOf(command.middlewareStack);
    const isPlain = stack.isPlain && own.length === 0;
    const isWatched = !this.#skipsMiddleware && !isPlain;
    const judging = this.#transport.activate();
    if (judging) await judging;
    const place = this.#transport.originOf(await this.#config.endpoint?.());
    // A watched result holds its request, and skipped middleware has had a part in its result.
    const shape = isPlain ? "" : `${place}${isWatched ? "watched" : nameOf(stack)} `;
    /** @type {Read} */
    const read = { client, send, command, options, stack, own, isWatched, origin: shape || place, shape };
    const { key, inputKey, obstacle } = this.#keyOf(read, command);
    if (obstacle) return this.#bypass(read, { transport: this.#transport, reason: obstacle });
    const { store } = this.#transport;
    if (store.routes.grants.size === 0) return this.#miss(read, "first_read");
    const keys = await this.#config.credentials();
    const grant = store.routes.grants.get(read.origin, keys.accessKeyId);
    const now = performance.now();
    if (!grant || !isSameKeys(grant.keys, keys) || now >= grant.until) return this.#miss(read, "credentials_changed");
    if (!grant.binding.holds(now)) return this.#miss(read, "starting");
    const kept = this.#results.find(grant.scope, key);
    if (!kept) return this.#miss(read, "first_read");
    if (!addon().check(kept.board, kept.ticket)) return this.#miss(read, "invalidated");
    if (options?.abortSignal?.aborted) return this.#bypass(read, { transport: this.#transport, reason: "canceled" });
    kept.isUsed = true;
    let output = kept.copy();
    if (isWatched && kept.exchange) {
      /** @type {Call} */
      const call = { transport: this.#transport, reason: "invalidated" };
      output = await this.#rehearse(read, call, { inputKey, exchange: kept.exchange, output }, kept, grant);
      if (!output) return this.#bypassRehearsed(read);
      if (call.asked) {
        this.#counters.count(call.reason, call.asked.reply.advice, true);
        return output;
      }
      this.#counters.slowHits++;
    }
    this.#counters.hits++;
    const turn = overdueTurn(now);
    if (turn) await turn;
    return output;
  }

  /**
   * @param {Read} read
   * @param {any} command
   */
  #keyOf({ stack, shape }, command) {
    const known = readClasses.get(command.constructor);
    let obstacle = known ? "" : this.#transport.obstacle() || "starting";
    const isOverridden = command.resolveMiddleware !== known?.resolve && resolversOf(command).length > 1;
    if ((isOverridden || stack.changesRequests) && !this.#skipsMiddleware) obstacle = "changed_by_hook";
    if (!this.#transport.network) obstacle = "unknown_route";
    if (this.#config.requestHandler !== this.#transport.handler) obstacle = "changed_by_hook";
    // Which of two inputs a document command sends depends on the SDK's version.
    if (command.clientCommand && command.clientCommand.input !== command.input) obstacle = "reused_command";
    try {
      const inputKey = keyOf(command.input);
      const translation = command.clientCommand && this.#config.translateConfig;
      const key = shape + known?.kind + (translation ? inputKey + keyOf(translation) : inputKey);
      return { key, inputKey, obstacle };
    } catch {
      return { key: "", inputKey: "", obstacle: "unknown_type" };
    }
  }

  /**
   * @param {Read} read
   * @param {string} reason
   */
  async #miss(read, reason) {
    const obstacle = this.#transport.obstacle();
    /** @type {Call} */
    const call = { transport: this.#transport, reason: obstacle || reason };
    const answer = obstacle ? undefined : await this.#takeShortcut(read, call);
    if (!answer || call.asked?.reply.kind !== Kind.ANSWER) return this.#bypass(read, call, answer?.keep);
    answer.keep();
    const { asked } = call;
    const output = read.isWatched ? await this.#rehearse(read, call, answer, asked.reply, asked) : answer.output;
    if (!output) return this.#bypassRehearsed(read);
    this.#counters.count(call.reason, call.asked.reply.advice, true);
    return output;
  }

  /**
   * @param {Read} read
   * @param {Call} call It gets the agent's reply if the answer has to be renewed.
   * @param {import("./rehearsal.js").Answer} answer
   * @param {{board?: object, ticket: Uint8Array}} proof
   * @param {{label: string, keys: import("./routes.js").Keys}} source
   */
  #rehearse(read, call, answer, { board, ticket }, source) {
    const renew = async () => {
      if (board && ticket.length && addon().check(board, ticket)) return answer;
      const renewed = await this.#takeShortcut(read, call);
      if (call.asked?.reply.kind !== Kind.ANSWER) return undefined;
      renewed?.keep();
      return renewed;
    };
    const hasSameCluster = (/** @type {any} */ request) => this.#transport.reaches(request, call.asked ?? source);
    return rehearse(read, answer, renew, hasSameCluster, this.#config.logger);
  }

  /** @param {Read} read Its rehearsal has failed. */
  #bypassRehearsed(read) {
    const reason = read.stack.newRoutes > 0 ? "other_endpoint" : "changed_by_hook";
    return this.#bypass(read, { transport: this.#transport, reason });
  }

  /**
   * Lets the SDK serialize the read and parse the agent's answer. Resolves to nothing if there is no answer.
   * @param {Read} read
   * @param {Call} call
   */
  async #takeShortcut(read, call) {
    try {
      const command = privateCopyOf(read.command);
      if (this.#skipsMiddleware) addAll(command.middlewareStack, read.own);
      /** @type {() => any} */
      let marshalled = () => undefined;
      /** @type {(next: Function) => (words: any) => any} */
      const noteInput = (next) => (words) => ((marshalled = copierOf(words.input, { bytes: 0 })), next(words));
      if (read.isWatched) command.middlewareStack.add(noteInput, { step: "build" });
      const stack = read.stack.shortcut(this.#skipsMiddleware && (!read.stack.isPlain || read.own.length > 0));
      const handler = command.resolveMiddleware(stack, this.#config, { ...read.options, [CALL]: call });
      // The SDK has now taken the marshalling options, and has added its defaults to them.
      const { key, inputKey } = this.#keyOf(read, command);
      call.shortcut = read;
      const { output } = await handler(command);
      if (!call.asked || !call.operation) return undefined;
      Object.assign(output.$metadata, { attempts: 1, totalRetryDelay: 0 });
      const { reply, request } = call.asked;
      const exchange = { operation: call.operation, marshalled, request, body: reply.body };
      const keep = () => {
        if (!key || !reply.ticket.length) return;
        call.reason = this.#results.keep(key, output, reply, read.isWatched ? exchange : undefined) ?? call.reason;
      };
      return { output, inputKey, exchange, keep };
    } catch (error) {
      if (error !== UNANSWERED) call.reason = "error"; // The SDK's own call reports it.
      return undefined;
    } finally {
      call.shortcut = undefined;
    }
  }

  /**
   * @param {Read} read
   * @param {Call} call
   * @param {() => void} [keep] It keeps the agent's answer, which needs the endpoint's verdict.
   */
  async #bypass({ client, send, command, options }, call, keep) {
    try {
      const output = await send.call(client, command, { ...options, [CALL]: call });
      if (call.isAccepted) keep?.();
      return output;
    } finally {
      if (call.operation !== undefined && !readClasses.has(command.constructor)) {
        const resolve = resolversOf(command).at(-1).resolveMiddleware;
        readClasses.set(command.constructor, { kind: call.operation ? ++lastReadClass : 0, resolve });
      }
      if (call.operation) this.#counters.count(call.reason, call.asked?.reply.advice ?? "", false);
    }
  }
}

module.exports = { Front };
