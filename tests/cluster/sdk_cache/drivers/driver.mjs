// The driver for the JavaScript SDK of the working directory (README.md).
import { createRequire } from "node:module";
import readline from "node:readline";
import { setTimeout } from "node:timers/promises";

const load = createRequire(`${process.cwd()}/`);
const setup = JSON.parse(process.argv[2]);
const sdk = load("@aws-sdk/client-dynamodb");
Object.defineProperty(process, "platform", { value: setup.platform });
/** @type {typeof import("ringleader")} */
const ringleader = load(`${process.env.PLUG_INS}/javascript`);

let keys = ["ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "SESSION_TOKEN"].map((name) => process.env[`AWS_${name}`] ?? "");
// The SDK asks again for credentials that are about to expire.
const credentials = async () => {
  const [accessKeyId, secretAccessKey, sessionToken] = keys;
  return { accessKeyId, secretAccessKey, sessionToken, expiration: new Date(Date.now() + 60_000) };
};
const usesChain = process.env.AWS_PROFILE || process.env.AWS_ROLE_ARN;
const newClient = () => new sdk.DynamoDBClient({ endpoint: setup.endpoint, ...(!usesChain && { credentials }) });
const client = newClient();
const handler = client.config.requestHandler;
const cache = ringleader.cache(client, setup.options);
const lines = readline.createInterface({ input: process.stdin });
let observed = 0;
let tenant = "";
/** @type {string | null} */
let target = null;

/** @type {(name: string, value: any) => any} */
const decode = (name, value) => {
  const bytes = (/** @type {string} */ text) => Buffer.from(text, "base64");
  return name === "B" ? bytes(value) : name === "BS" ? value.map(bytes) : value;
};

/** @type {(value: any) => any} Returns the value in the wire format, and overwrites it. */
const consumed = (value) => {
  if (typeof value !== "object" || value === null) return value;
  const members = Object.entries(value).filter(([name]) => name !== "$metadata");
  const copy = ArrayBuffer.isView(value)
    ? Buffer.from(/** @type {Uint8Array} */ (value)).toString("base64")
    : Array.isArray(value)
      ? value.map(consumed)
      : Object.fromEntries(members.map(([name, member]) => [name, consumed(member)]));
  for (const [name] of members) value[name] = 7;
  return copy;
};

/** @type {(name: string, step: string, act: (words: any) => void) => void} */
function addHook(name, step, act) {
  if (client.middlewareStack.identify().some((/** @type {string} */ each) => each.startsWith(name))) return;
  /** @type {(next: Function) => Function} */
  const hook = (next) => (/** @type {any} */ words) => {
    act(words);
    return next(words);
  };
  client.middlewareStack.add(hook, { name, step });
}

/** @type {Record<string, (...words: any[]) => any>} */
const commands = {
  call(operation, request, sender = client, options = undefined) {
    const sent = sender.send(new sdk[`${operation}Command`](JSON.parse(JSON.stringify(request), decode)), options);
    return sent.then(consumed, (/** @type {Error} */ error) => error.name.replace("AbortError", "canceled"));
  },
  parallel: (calls) => Promise.all(calls.map((/** @type {any[]} */ each) => commands.call(...each))),
  cancel: (call, delayMs) => commands.call(...call, client, { abortSignal: AbortSignal.timeout(delayMs) }),
  async poll(call, write) {
    const before = JSON.stringify(await commands.call(...call));
    const writer = setTimeout(100).then(() => commands.call(...write));
    while (JSON.stringify(await commands.call(...call)) === before);
    await writer;
  },
  async record(calls) {
    const events = [];
    const now = () => String(process.hrtime.bigint());
    let goesOn = true;
    lines.once("line", () => (goesOn = false));
    console.log();
    for (let number = 0; goesOn; number = (number + 1) % calls.length) {
      events.push([number, now(), await commands.call(...calls[number]), now()]);
      await setTimeout(2);
    }
    return events;
  },
  async churn(call, count) {
    for (let number = 0; number < count; number++) {
      const other = newClient();
      const handle = ringleader.cache(other, setup.options);
      while (!handle.statistics().hits) await commands.call(...call, other);
      other.destroy();
    }
  },
  rotate: (...given) => void (keys = given),
  observe() {
    addHook("count", "initialize", () => observed++);
    addHook("header", "build", ({ request }) => (request.headers["x-trace"] = String(observed)));
    return observed;
  },
  redirect(given) {
    target = given;
    addHook("redirect", "initialize", ({ input }) => target && (input.Key = { id: { S: target } }));
  },
  tenant(name) {
    tenant = name;
    addHook("tenant", "build", ({ request }) => (request.headers["x-tenant"] = tenant));
  },
  reroute(endpoint) {
    handler.handle = (/** @type {any} */ request, /** @type {unknown} */ options) => {
      const port = endpoint ? Number(new URL(endpoint).port) : request.port;
      return Object.getPrototypeOf(handler).handle.call(handler, { ...request, port }, options);
    };
  },
  async pages(request) {
    let count = 0;
    for await (const page of sdk.paginateQuery({ client }, request)) count += page.Items.length;
    return count;
  },
  async once(call) {
    const other = newClient();
    const handle = ringleader.cache(other, setup.options);
    const result = await commands.call(...call, other);
    other.destroy();
    return [result, handle.statistics().hits];
  },
  metrics: async () => cache.prometheusText() + (await cache.agentPrometheusText()),
  close: () => cache.close(),
};
for await (const line of lines) {
  if (!line) continue;
  const [command, ...words] = JSON.parse(line);
  const result = await commands[command](...words);
  const { agentPid, lastFailure, slowHits, ...counts } = cache.statistics();
  const renamed = { agent_pid: agentPid, last_failure: lastFailure, slow_hits: slowHits };
  console.log(JSON.stringify([result, { ...counts, ...renamed }]));
}
