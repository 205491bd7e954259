// Runs the application's own middleware around a result from the cache, and notices if it asks for something else.
const { isForeign, passThrough } = require("./middleware.js");
const { isSameRequest, responseOf } = require("./transport.js");
const { copierOf, keyOf } = require("./values.js");

const CHANGED = new Error("A middleware has changed this read, so the cache leaves it to the endpoint.");
const ABANDONED = new Error("The cache has no current result for this read, and leaves it to the endpoint.");
// After this many new routes in a row, the middleware counts as changing requests.
const NEW_ROUTES_MAX = 100;
const SCENE = Symbol("scene");

/** @typedef {import("./middleware.js").Entry} Entry */
/** @typedef {import("./middleware.js").Stack} Stack */
/** @typedef {{operation: string, marshalled: () => any, request: any, body: Uint8Array}} Exchange */
/** @typedef {{inputKey: string, exchange: Exchange, output: any}} Answer */

/** @type {Record<string, (next: Function, context: any) => Function>} */
const STAND_INS = {
  serializerMiddleware: (next, context) => async (/** @type {any} */ words) => {
    const { inputKey, marshalled, request } = context[SCENE];
    if (keyOf(words.input) !== inputKey) throw (context[SCENE].change = CHANGED);
    const parts = { headers: { ...request.headers }, query: { ...request.query } };
    const copy = Object.assign(Object.create(Object.getPrototypeOf(request)), request, parts);
    return next({ ...words, input: marshalled(), request: copy });
  },
  deserializerMiddleware: (next, context) => async (/** @type {any} */ words) => {
    const { response } = await next(words);
    const { body, output } = context[SCENE];
    if (response.statusCode !== 200 || response.body !== body) throw (context[SCENE].change = CHANGED);
    return { response, output };
  },
};

/** @type {(name: string, options: object) => Entry} */
const place = (name, options) => ({
  middleware: passThrough,
  options: { name, ...options },
  isRelative: "relation" in options,
});
// A command adds these to the client's stack, depending on the SDK's version.
const PLACES = [
  place("serializerMiddleware", { step: "serialize" }),
  place("deserializerMiddleware", { step: "deserialize" }),
  place("endpointV2Middleware", { relation: "before", toMiddleware: "serializerMiddleware" }),
  place("DocumentMarshall", { relation: "before", toMiddleware: "serializerMiddleware" }),
  place("DocumentUnmarshall", { relation: "before", toMiddleware: "deserializerMiddleware" }),
];

/** @type {WeakMap<Stack, any>} */
const stages = new WeakMap();

/** @param {Stack} stack Returns it with stand-ins for the SDK's middleware. */
function stageOf(stack) {
  const names = new Set(stack.entries.map((entry) => entry.options.name));
  const entries = [...stack.entries, ...PLACES.filter((entry) => !names.has(entry.options.name))];
  const standIn = (/** @type {Entry} */ each) => ({ ...each, middleware: STAND_INS[each.options.name] ?? passThrough });
  const stage = stack.stackOf(entries.map((each) => (isForeign(each) ? each : standIn(each))));
  stages.set(stack, stage);
  return stage;
}

/**
 * Resolves to the output as the middleware has returned it. Resolves to nothing if the SDK must make the request,
 * because the middleware has thrown, or has changed the input or more of the request than its headers.
 * @param {import("./front.js").Read} read
 * @param {Answer} answer
 * @param {() => Promise<Answer | undefined>} renew Resolves to an answer that is current now.
 * @param {(request: any) => boolean} hasSameCluster Judges the final request against the latest answer.
 * @param {any} logger
 */
async function rehearse({ stack, own, command, options }, answer, renew, hasSameCluster, logger) {
  const { inputKey, exchange, output } = answer;
  const { operation, marshalled, request, body } = exchange;
  const scene = { inputKey, marshalled, request, body, output, change: /** @type {Error | undefined} */ (undefined) };
  let [hasWaited, isAbandoned] = [false, false];
  // The tick comes after all promises that wait for no timer or socket.
  if (!stack.waits) process.nextTick(() => (hasWaited = true));
  const unfiltered = (/** @type {unknown} */ value) => value;
  const context = {
    [SCENE]: scene,
    logger,
    clientName: "DynamoDBClient",
    commandName: `${operation}Command`,
    inputFilterSensitiveLog: unfiltered,
    outputFilterSensitiveLog: unfiltered,
    __smithy_context: { commandInstance: command, service: "DynamoDB_20120810", operation },
  };
  const respond = async (/** @type {any} */ { request: sent }) => {
    if (!isSameRequest(request, sent) || sent.headers.authorization) throw (scene.change = CHANGED);
    // The middleware may have waited for a write, which the read must see.
    if ((stack.waits ||= hasWaited)) {
      const current = await renew();
      if (current?.inputKey === inputKey) [scene.body, scene.output] = [current.exchange.body, current.output];
      else isAbandoned = true;
    }
    stack.newRoutes = hasSameCluster(sent) ? 0 : stack.newRoutes + 1;
    if (stack.newRoutes >= NEW_ROUTES_MAX) throw (scene.change = CHANGED);
    if ((isAbandoned ||= stack.newRoutes > 0 || options?.abortSignal?.aborted)) throw ABANDONED;
    return { response: responseOf(scene.body) };
  };
  try {
    const stage = stages.get(stack) ?? stageOf(stack);
    const handler = (own.length ? stage.concat(stack.stackOf(own)) : stage).resolve(respond, context);
    const input = copierOf(command.input, { bytes: 0 })();
    // The caller has changed its input meanwhile, which is no fault of the middleware.
    if (keyOf(input) !== inputKey) return undefined;
    const result = await handler({ input });
    if (!scene.change && !isAbandoned) return result.output;
  } catch {
    // If the middleware's error is real, the SDK's own request will throw it.
  }
  if (scene.change && own.length === 0) stack.changesRequests = true;
}

module.exports = { rehearse };
