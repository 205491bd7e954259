// Finds the application's own middleware, and derives the shorter stacks of reads that make no HTTP request.

const named = (/** @type {string[]} */ ...names) => names.map((name) => `${name}Middleware`);
// These turn an input into a request, and a response into an output.
const CODECS = new Set(named("serializer", "deserializer", "endpointV2"));
const SDK_MIDDLEWARE = new Set([
  ...CODECS,
  ...named("logger", "contentLength", "getUserAgent", "hostHeader", "recursionDetection", "retry"),
  ...named("httpSigning", "httpAuthScheme", "awsAuth"),
  "DocumentMarshall",
  "DocumentUnmarshall",
]);

/** @typedef {{middleware: Function, options: any, isRelative: boolean}} Entry */

/** @param {any} stack identify() would omit middleware that is placed relative to an entry of another stack. */
function entriesOf(stack) {
  /** @type {Entry[]} */
  const entries = [];
  /** @type {(isRelative: boolean) => (middleware: Function, options: any) => void} */
  const collect = (isRelative) => (middleware, options) => void entries.push({ middleware, options, isRelative });
  stack.applyToStack({ add: collect(false), addRelativeTo: collect(true) });
  return entries;
}

/** @param {Entry} entry */
function isForeign({ options }) {
  return !SDK_MIDDLEWARE.has(options.name);
}

/** @type {Entry[]} */
const NO_ENTRIES = [];
const probe = {
  isPlain: true,
  /** @type {(middleware: unknown, options: {name: string}) => void} */
  add: (_, { name }) => void (probe.isPlain &&= SDK_MIDDLEWARE.has(name)),
  /** @type {(middleware: unknown, options: {name: string}) => void} */
  addRelativeTo: (middleware, options) => probe.add(middleware, options),
};

/** @param {any} stack Each hit calls it, so it allocates nothing for a plain stack. */
function foreignEntriesOf(stack) {
  probe.isPlain = true;
  stack.applyToStack(probe);
  return probe.isPlain ? NO_ENTRIES : entriesOf(stack).filter(isForeign);
}

/**
 * @param {any} stack
 * @param {Entry[]} entries
 */
function addAll(stack, entries) {
  for (const { middleware, options, isRelative } of entries) {
    stack[isRelative ? "addRelativeTo" : "add"](middleware, { ...options, middleware });
  }
  return stack;
}

/** @param {Function} next It holds the place of a middleware, to which others may be relative. */
function passThrough(next) {
  return next;
}

/** A client's stack at one moment. */
class Stack {
  /** Some middleware has changed a request, so that no read with it can be kept. */
  changesRequests = false;
  /** Some middleware has waited before a request, so a result from before that wait may be outdated. */
  waits = false;
  /** The number of rehearsals in a row whose headers led to no known cluster. */
  newRoutes = 0;
  #empty;
  /** @type {any[]} */
  #shortcuts = [];

  /** @param {any} stack */
  constructor(stack) {
    this.entries = entriesOf(stack);
    this.isPlain = !this.entries.some(isForeign);
    this.#empty = stack.clone();
    for (const { middleware } of this.entries) this.#empty.remove(middleware);
  }

  /** @param {Entry[]} entries */
  stackOf(entries) {
    return addAll(this.#empty.clone(), entries);
  }

  /** @param {boolean} withForeign Returns a stack that neither signs nor retries. */
  shortcut(withForeign) {
    const isKept = (/** @type {Entry} */ each) => CODECS.has(each.options.name) || (withForeign && isForeign(each));
    return (this.#shortcuts[Number(withForeign)] ??= this.stackOf(
      withForeign
        ? this.entries.map((entry) => (isKept(entry) ? entry : { ...entry, middleware: passThrough }))
        : this.entries.filter(isKept),
    ));
  }
}

/** @type {WeakMap<object, {now?: Stack}>} */
const watched = new WeakMap();

/** @param {any} stack Returns the same object until the stack changes. */
function snapshotOf(stack) {
  let state = watched.get(stack);
  if (!state) {
    const own = (state = /** @type {{now?: Stack}} */ ({}));
    for (const name of ["add", "addRelativeTo", "remove", "removeByTag"]) {
      const change = stack[name];
      stack[name] = (/** @type {unknown[]} */ ...words) => {
        own.now = undefined;
        return change.apply(stack, words);
      };
    }
    watched.set(stack, state);
  }
  return (state.now ??= new Stack(stack));
}

/**
 * Returns the objects of a prototype chain that define a method, beginning with the nearest.
 * @param {object} object
 * @param {string} method
 */
function ownersOf(object, method) {
  /** @type {any[]} */
  const owners = [];
  for (let each = object; each; each = Object.getPrototypeOf(each)) if (Object.hasOwn(each, method)) owners.push(each);
  return owners;
}

module.exports = { Stack, addAll, foreignEntriesOf, isForeign, ownersOf, passThrough, snapshotOf };
