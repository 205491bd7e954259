// A closed loop through the JavaScript package. It prints JSON, and takes the arguments of `peers load`.
//
//   node closed_loop.mjs ENDPOINTS put|get KEYS OUTSTANDING SECONDS BYTES
import { connect } from "../../../client/javascript/index.js";

const [endpoints, operation] = process.argv.slice(2);
const [keys, outstanding, seconds, valueBytes] = process.argv.slice(4).map(Number);
const client = connect({ addresses: endpoints.split(",") });
const bucket = await client.bucket("bench");
const value = Buffer.alloc(valueBytes);
/** @type {number[]} */
const times = [];
const start = performance.now();

async function work() {
  for (let began = performance.now(); began < start + 1000 * seconds; began = performance.now()) {
    const key = `key${String(Math.floor(Math.random() * keys)).padStart(13, "0")}`;
    await (operation === "put" ? bucket.put(key, value) : bucket.get(key));
    times.push(performance.now() - began);
  }
}

await Promise.all(Array.from({ length: outstanding }, work));
const perSecond = (1000 * times.length) / (performance.now() - start);
await client.close();
times.sort((a, b) => a - b);
const microsAt = (/** @type {number} */ share) => 1000 * times[Math.floor(times.length * share)];
console.log(
  JSON.stringify({ count: times.length, failed: 0, per_second: perSecond, p50_us: microsAt(0.5), p99_us: microsAt(0.99) }),
);
