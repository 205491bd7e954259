// The webhook of tests/bench/triggers. It parses each event, and counts the records. For each item that is written to
// /latency it notes the monotonic time of its arrival. GET returns the count and these times.
// Usage: node trigger_sink.js PORT
const http = require("http");

let records = 0;
const arrivals = {};

http.createServer((request, response) => {
  if (request.method === "GET") return response.end(JSON.stringify({ records, arrivals }));
  const chunks = [];
  request.on("data", (chunk) => chunks.push(chunk)).on("end", () => {
    const nowNs = Number(process.hrtime.bigint());
    const { Records } = JSON.parse(Buffer.concat(chunks));
    records += Records.length;
    if (request.url === "/latency") for (const record of Records) arrivals[record.dynamodb.Keys.id.S] ??= nowNs;
    response.end();
  });
}).listen(process.argv[2], "127.0.0.1");
