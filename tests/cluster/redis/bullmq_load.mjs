// Adds BullMQ jobs and works on them through two gateways, for queue_failover_test.py. It prints a line for every ten
// completed jobs. When its input ends it stops adding, and exits once every acknowledged job has completed.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const connections = process.argv.slice(2).map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const acknowledged = [];
let completed = 0;
let isAdding = true;
process.stdin.on("end", () => (isAdding = false)).resume();

const workers = connections.map((connection) =>
  new Worker("failover", async (job) => job.data.number, { connection, concurrency: 2 })
    .on("completed", () => ++completed % 10 === 0 && console.log(completed))
    .on("error", (error) => console.error(error.message)));
const queues = connections.map((connection) => new Queue("failover", { connection }));

await Promise.all(queues.map(async (queue) => {
  for (let number = 0; isAdding; ++number) {
    await queue.add("job", { number }).then((job) => acknowledged.push([job.id, number]), () => {});
    await sleep(acknowledged.length - completed > 20 ? 500 : 10);
  }
}));
for (const [id, number] of acknowledged) {
  while ((await queues[0].getJobState(id)) !== "completed") await sleep(200);
  assert.equal((await queues[1].getJob(id)).returnvalue, number);
}
await Promise.all([...workers, ...queues].map((each) => each.close()));
