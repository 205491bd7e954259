// Puts, gets and watches a key, and takes a lock, with stubs that are generated from kv.proto at the start.
// It uses one server of an open cluster. kv.proto says how to retry at another one.
import { randomUUID } from "node:crypto";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import grpc from "@grpc/grpc-js";
import loader from "@grpc/proto-loader";

const contract = fileURLToPath(new URL("../../proto/ringleader/kv/v1/kv.proto", import.meta.url));
// Versions and the ids of holders have 64 bits, which a number cannot hold.
const { KeyValue } = grpc.loadPackageDefinition(loader.loadSync(contract, { longs: String })).ringleader.kv.v1;
const address = (process.env.RING_COORDINATORS || "127.0.0.1:7000").split(",")[0];
const kv = new KeyValue(address, grpc.credentials.createInsecure(), { "grpc.enable_http_proxy": 0 });
const call = (method, request) => promisify(kv[method]).call(kv, request, { deadline: Date.now() + 10_000 });
const once = () => ({ id: randomUUID(), attempt: 1 });

const bucket = "settings", key = "theme";
await call("openBucket", { bucket });
await call("put", { bucket, key, value: Buffer.from("dark"), call: once() });
console.log(`got ${(await call("get", { bucket, key })).value}`);

const watch = kv.watch({ bucket, key });
for await (const { state } of watch) {
  console.log(`watched ${state.value}`);
  if (String(state.value) === "light") break;
  await call("put", { bucket, key, value: Buffer.from("light"), call: once() });
}
watch.cancel();

// The last message of Lock is an offer, and Renew accepts it. The lock is then held for `termMs` from the sending of
// that Renew, so longer work must renew it after each third of the term.
const termMs = 30_000;
let last;
for await (last of kv.lock({ lock: { name: "nightly" }, client: "settings.mjs", termMs }));
const holding = last.offer;
await call("renew", { holding, termMs });
try {
  // The commit fails if another client has taken the lock over.
  const writes = [{ key: "report", value: Buffer.from("done") }];
  await call("commit", { bucket, locks: [holding], writes, call: once() });
  console.log(`locked with the token ${last.token}`);
} finally {
  await call("unlock", { holding, call: once() });
}
kv.close();
