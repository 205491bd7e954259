// Node's own modules. An ESM bundle has no require(), unless its author has added one.
const load = /** @type {((name: string) => any) | undefined} */ (/** @type {any} */ (process).getBuiltinModule);
/** @type {any} */
let http2;

module.exports = {
  /** @type {typeof import("node:child_process")} */
  childProcess: load?.("node:child_process") ?? require("node:child_process"),
  /** @type {typeof import("node:crypto")} */
  crypto: load?.("node:crypto") ?? require("node:crypto"),
  /** @type {typeof import("node:dns")} */
  dns: load?.("node:dns") ?? require("node:dns"),
  /** @type {typeof import("node:fs")} */
  fs: load?.("node:fs") ?? require("node:fs"),
  /** @type {typeof import("node:http")} */
  http: load?.("node:http") ?? require("node:http"),
  /** @returns {typeof import("node:http2")} Only buckets need it. */
  get http2() {
    return (http2 ??= load?.("node:http2") ?? require("node:http2"));
  },
  /** @type {typeof import("node:https")} */
  https: load?.("node:https") ?? require("node:https"),
  /** @type {typeof import("node:net")} */
  net: load?.("node:net") ?? require("node:net"),
  /** @type {typeof import("node:os")} */
  os: load?.("node:os") ?? require("node:os"),
  /** @type {typeof import("node:path")} */
  path: load?.("node:path") ?? require("node:path"),
  /** @type {typeof import("node:perf_hooks").performance} */
  performance: (load?.("node:perf_hooks") ?? require("node:perf_hooks")).performance,
  /** @type {typeof import("node:querystring")} */
  querystring: load?.("node:querystring") ?? require("node:querystring"),
  /** @type {typeof import("node:readline")} */
  readline: load?.("node:readline") ?? require("node:readline"),
  /** @type {typeof import("node:timers")} The copy escapes the fake timers of an application's tests. */
  timers: { ...(load?.("node:timers") ?? require("node:timers")) },
  /** @type {typeof import("node:tls")} */
  tls: load?.("node:tls") ?? require("node:tls"),
  /** @type {typeof import("node:util")} */
  util: load?.("node:util") ?? require("node:util"),
  /** @type {typeof import("node:worker_threads")} */
  workerThreads: load?.("node:worker_threads") ?? require("node:worker_threads"),
};
