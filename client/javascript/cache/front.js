// Answers repeated reads before they enter the SDK, and keeps the results that come with a ticket.
const { addon } = require("./addon.js");
const { isPlainStack, overrides, watchStack } = require("./middleware.js");
const { RECEIPT, hasCredentials } = require("./transport.js");
const { copierOf, keyOf } = require("./values.js");

const ENTRY_BYTES = 500;

/** @type {WeakMap<Function, number>} The commands that the agent has answered. A bundler may change their names. */
const readClasses = new WeakMap();
let lastReadClass = 0;

/**
 * @param {any} one
 * @param {any} other
 */
function isSameEndpoint(one, other) {
  return one?.hostname === other?.hostname && one?.port === other?.port && one?.path === other?.path;
}

/** It replaces the client's send(), which convenience methods, paginators and mappers all use. */
class Front {
  #client;
  #transport;
  #results;
  #counters;
  #skipsMiddleware;
  #stack;
  #hasOwnSend;
  #replaced;

  /**
   * @param {any} client
   * @param {import("./transport.js").Transport} transport
   * @param {import("./results.js").Results} results
   * @param {import("./statistics.js").Counters} counters
   * @param {boolean} skipsMiddleware
   */
  constructor(client, transport, results, counters, skipsMiddleware) {
    this.#client = client;
    this.#transport = transport;
    this.#results = results;
    this.#counters = counters;
    this.#skipsMiddleware = skipsMiddleware;
    this.#stack = watchStack(client.middlewareStack);
    this.#hasOwnSend = overrides(client, "send");
    this.#replaced = Object.hasOwn(client, "send") ? client.send : undefined;
    client.send = this.#send;
  }

  close() {
    if (this.#client.send !== this.#send) return;
    if (this.#replaced) this.#client.send = this.#replaced;
    else delete this.#client.send;
  }

  /** @type {(command: any, options?: any, callback?: any) => any} */
  #send = (command, options, callback) => {
    const input = command?.input;
    const mayRead = input && (input.Key || input.RequestItems || input.KeyConditionExpression || input.KeyConditions);
    if (!mayRead || !this.#transport.binding || !this.#maySkip(command))
      return this.#sendPlain(command, options, callback);
    if (typeof options === "function") [options, callback] = [undefined, options];
    const result = this.#read(command, options);
    if (!callback) return result;
    // The SDK ignores an exception of the callback too.
    result.then((output) => callback(null, output), callback).catch(() => {});
  };

  /** @param {unknown[]} words The prototype's method is looked up now, because tracers and mocks may patch it. */
  #sendPlain(...words) {
    return (this.#replaced ?? Object.getPrototypeOf(this.#client).send).apply(this.#client, words);
  }

  /** @param {any} command */
  #maySkip(command) {
    if (this.#skipsMiddleware) return true;
    if (this.#hasOwnSend || !this.#stack.isPlain || overrides(command, "resolveMiddleware")) return false;
    return Boolean(command.middlewareStack) && isPlainStack(command.middlewareStack);
  }

  /** @param {any} command Returns an empty string if its result cannot be kept. */
  #keyOf(command) {
    const kind = readClasses.get(command.constructor);
    try {
      return kind
        ? kind + keyOf(command.input) + keyOf(command.clientCommand && this.#client.config.translateConfig)
        : "";
    } catch {
      return "";
    }
  }

  /**
   * @param {any} command
   * @param {any} options
   */
  async #read(command, options) {
    const { config } = this.#client;
    const key = this.#keyOf(command);
    const kept = this.#results.find(key);
    if (
      kept &&
      kept.binding === this.#transport.binding &&
      addon().check(kept.board, kept.ticket) &&
      hasCredentials(kept.binding, await config.credentials()) &&
      isSameEndpoint(kept.endpoint, await config.endpoint?.()) &&
      !options?.abortSignal?.aborted
    ) {
      kept.isUsed = true;
      this.#counters.hits++;
      return kept.copy();
    }
    return this.#readThroughSdk(command, options, key);
  }

  /**
   * @param {any} command
   * @param {any} options
   * @param {string} key
   */
  async #readThroughSdk(command, options, key) {
    let mayKeep = key !== "" && this.#maySkip(command);
    // The SDK reads the input later, and the caller may have changed it by then.
    /** @type {import("./transport.js").Receipt} */
    const receipt = { onSend: () => void (mayKeep &&= key === this.#keyOf(command)) };
    const sent = this.#sendPlain(command, { ...options, [RECEIPT]: receipt });
    const [output, endpoint] = await Promise.all([sent, mayKeep && this.#client.config.endpoint?.()]);
    const { reply, binding } = receipt;
    if (reply && !readClasses.has(command.constructor)) readClasses.set(command.constructor, ++lastReadClass);
    if (!mayKeep || !reply?.ticket.length || !binding || binding !== this.#transport.binding) return output;
    const held = { bytes: ENTRY_BYTES + 2 * key.length + reply.ticket.length };
    try {
      const copy = copierOf(output, held);
      const ticket = new Uint8Array(reply.ticket);
      this.#results.keep(key, {
        copy,
        bytes: held.bytes,
        board: reply.board,
        ticket,
        binding,
        endpoint,
        isUsed: false,
      });
    } catch {
      // A result with a value of an unknown type is not kept.
    }
    return output;
  }
}

module.exports = { Front };
