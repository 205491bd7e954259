// Finds the application's own code on the path of a command, which a hit would skip.

const SDK_MIDDLEWARE = new Set([
  "logger", "serializer", "deserializer", "contentLength", "getUserAgent", "hostHeader", "recursionDetection",
  "retry", "httpSigning", "httpAuthScheme", "awsAuth", "endpointV2",
].map((name) => `${name}Middleware`)).add("DocumentMarshall").add("DocumentUnmarshall");

/** @type {WeakMap<object, {isPlain: boolean}>} */
const watched = new WeakMap();

/** @param {any} stack Returns whether it has only the SDK's middleware. */
function isPlainStack(stack) {
  let isPlain = true;
  /** @type {(middleware: unknown, options: {name: string}) => void} */
  const add = (_, { name }) => void (isPlain &&= SDK_MIDDLEWARE.has(name));
  // identify() would omit middleware that is placed relative to an entry of another stack.
  stack.applyToStack({ add, addRelativeTo: add });
  return isPlain;
}

/** @param {any} stack Returns an object that follows isPlainStack(stack), which is too slow for each hit. */
function watchStack(stack) {
  const known = watched.get(stack);
  if (known) return known;
  const state = { isPlain: isPlainStack(stack) };
  for (const name of ["add", "addRelativeTo", "remove", "removeByTag"]) {
    const change = stack[name];
    stack[name] = (/** @type {unknown[]} */ ...words) => {
      const result = change.apply(stack, words);
      state.isPlain = isPlainStack(stack);
      return result;
    };
  }
  watched.set(stack, state);
  return state;
}

/**
 * Returns whether a subclass or the object itself overrides a method.
 * @param {object} object
 * @param {string} method
 */
function overrides(object, method) {
  let definitions = 0;
  for (let each = object; each; each = Object.getPrototypeOf(each)) definitions += Number(Object.hasOwn(each, method));
  return definitions > 1;
}

module.exports = { isPlainStack, overrides, watchStack };
