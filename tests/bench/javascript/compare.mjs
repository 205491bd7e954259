// The JavaScript part of ../languages. It prints rows of a name, a unit, and pairs of our figure and etcd's, as JSON.
import { Etcd3 } from "etcd3";
import { connect } from "../../../client/javascript/index.js";

const [ours, theirs] = process.argv.slice(2, 4);
const [outstanding, rounds, seconds, valueBytes] = process.argv.slice(4).map(Number);
const KEYS = 1000;
const value = Buffer.alloc(valueBytes);
const keyOf = (number) => `javascript/${number % KEYS}`;

const etcd = new Etcd3({ hosts: theirs });
const etcdStore = { put: (key) => etcd.put(key).value(value).exec(), get: (key) => etcd.get(key).buffer() };
const clients = [false, true].map((cache) => connect({ addresses: ours.split(","), cache }));
const [plain, cached] = await Promise.all(clients.map(async (client) => {
  const bucket = await client.bucket("javascript");
  return { put: (key) => bucket.put(key, value), get: (key) => bucket.get(key) };
}));

/** Measures both stores in turn, so that they share the machine's noise. */
async function pairs(store, count, measure) {
  const all = [];
  for (let number = 0; number < count; ++number) {
    all.push([await measure(store, number), await measure(etcdStore, number)]);
  }
  return all;
}

async function millisecondsOf(call) {
  const began = performance.now();
  await call();
  return performance.now() - began;
}

async function rate(call) {
  const end = performance.now() + 1000 * seconds;
  let calls = 0;
  const loop = async () => { while (performance.now() < end) await call(keyOf(calls++)); };
  const elapsed = await millisecondsOf(() => Promise.all(Array.from({ length: outstanding }, loop)));
  return 1000 * calls / elapsed;
}

let written = 0;
/** Makes 1,000 calls, so its milliseconds are the microseconds of one. */
const mixed = (store) => millisecondsOf(async () => {
  for (let call = 1; call <= 1000; ++call) {
    await (call % 100 ? store.get(keyOf(call % 100)) : store.put(keyOf(++written % 100)));
  }
});

const rows = [];
for (const operation of ["put", "get"]) {
  rows.push([`the median ${operation}`, "ms",
    await pairs(plain, KEYS, (store, number) => millisecondsOf(() => store[operation](keyOf(number))))]);
  rows.push([`${operation}s with ${outstanding} outstanding`, "a second",
    await pairs(plain, rounds, (store) => rate(store[operation]))]);
}
while ((await clients[1].cacheStatistics()).hits < 10_000) await mixed(cached);
rows.push(["with the cache, a call of 1% writes to 100 keys", "µs", await pairs(cached, 2 * rounds, mixed)]);
console.log(JSON.stringify(rows));
etcd.close();
await Promise.all(clients.map((client) => client.close()));
