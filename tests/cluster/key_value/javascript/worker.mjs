// worker.mjs ADDRESSES ID is the nemesis's load through the npm package, as go/main.go is through Go's.
import { readFileSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import {
  ConditionFailedError,
  LostError,
  UnavailableError,
  UnknownOutcomeError,
  connect,
} from "../../../../client/javascript/index.js";

const [addresses, id] = process.argv.slice(2);
const EXPECTED = [ConditionFailedError, UnavailableError, UnknownOutcomeError];
const kv = connect({ addresses, cache: true });
const stopped = new AbortController();

// The checker's clock is CLOCK_MONOTONIC_RAW, which Node lacks. The nemesis keeps its distance from Node's clock in a
// file. Each time is therefore moved by the error of that, in the direction in which it cannot cause a violation.
const ERROR_NS = 2_000_000n;
const offset = () => BigInt(readFileSync(String(process.env.RAW_CLOCK_OFFSET), "utf8"));
const before = () => process.hrtime.bigint() + offset() - ERROR_NS;
const after = () => offset() + process.hrtime.bigint() + ERROR_NS;

/** @type {(kind: string, number: number | bigint, at?: bigint) => void} */
const record = (kind, number, at = after()) => void writeSync(1, `${kind} ${id} ${number} ${at}\n`);
/** @param {Buffer | undefined} text */
const numberOf = (text) => Number(text ?? 0);

/** @param {unknown} error Ends the worker after an error that no fault may cause. */
function tolerate(error) {
  if (error !== stopped.signal.reason && !EXPECTED.some((kind) => error instanceof kind)) throw error;
}

/** @type {(name: string, history?: boolean) => Promise<import("ringleader").Bucket>} */
const open = async (name, history) => (await kv.bucket(name, { history }).catch(tolerate)) ?? open(name, history);
const [checked, pairs, services] = [await open("checked"), await open("pairs"), await open("services", true)];

/** @type {(write: Promise<unknown>, applied: string, refused: string, number?: number) => Promise<void>} */
const recordWrite = (write, applied, refused, number) =>
  write.then(
    (result) => record(applied, number ?? Number(result)),
    (error) => (error instanceof ConditionFailedError ? record(refused, number ?? 0) : tolerate(error)),
  );

async function compareAndSet() {
  const { value, version = 0n } = (await checked.get("counter")) ?? {};
  const next = numberOf(value) + 1;
  record("t", next, before());
  await recordWrite(checked.put("counter", String(next), { ifVersion: version }), "+", "-", next);
}

async function increment() {
  record("i", 0, before());
  await recordWrite(pairs.increment("sum"), "I", "j");
}

async function writePair() {
  const { value, version = 0n } = (await pairs.get("pair/a")) ?? {};
  const next = String(numberOf(value) + 1);
  await pairs.transaction().ifVersion("pair/a", version).put("pair/a", next).put("pair/z", next).commit();
  record("P", Number(next));
}

/** @type {(kind: string, values: ReadonlyMap<string, Buffer>, at?: bigint) => void} */
function recordPair(kind, values, at) {
  const [first, last] = ["pair/a", "pair/z"].map((key) => numberOf(values.get(key)));
  record(first === last ? kind : "x", first, at);
}

async function readPair() {
  let began = before();
  recordPair("e", await pairs.entries("pair/"), began);
  began = before();
  record("e", numberOf((await pairs.get("pair/z"))?.value), began);
}

/** Writes once more after a loss, as a holder does that was paused before its write. */
async function hold() {
  const waitMs = Math.random() < 0.3 ? Math.random() * 2000 : undefined;
  const lock = await kv.lock("checked", {
    termMs: 3000,
    waitMs,
    removeOnRelease: Math.random() < 0.3,
    signal: stopped.signal,
  });
  record("a", lock.token);
  const ends = performance.now() + Math.random() * (Math.random() < 1 / 3 ? 8000 : 100);
  const writes = [];
  for (let isHeld = true; isHeld && performance.now() < ends && !stopped.signal.aborted; await sleep(25)) {
    const at = before();
    isHeld = lock.isHeld();
    if (isHeld) record("h", lock.token, at);
    if (isHeld && Math.random() >= 0.05) continue;
    const commit = checked.transaction().ifHeld(lock).put("fenced", String(lock.token)).commit();
    writes.push(commit.then(() => record("f", lock.token, at), tolerate));
  }
  await lock.release().catch((error) => (error instanceof LostError ? record("l", 0) : tolerate(error)));
  await Promise.all(writes);
}

/** @type {(kind: string, pauseMs: number) => Promise<void>} */
async function watchCounter(kind, pauseMs) {
  for await (const state of checked.watch("counter")) {
    record(kind, numberOf(state?.value));
    await sleep(pauseMs);
  }
}

async function watchPair() {
  for await (const { values } of pairs.watchPrefix("pair/")) recordPair("p", values);
}

async function updateSum() {
  writeSync(1, `services began ${id}\n`);
  const sum = await services.update("sum", (old) => String(numberOf(old) + 1));
  writeSync(1, `services updated ${id} ${sum}\n`);
}

async function followSum() {
  for await (const { changes } of services.changes("")) {
    for (const { key, value, oldValue } of changes) {
      if (key === "sum") writeSync(1, `services change ${id} ${oldValue ?? "-"} ${value}\n`);
    }
  }
}

/** @type {(step: () => Promise<void>, pauseMaxMs: number) => Promise<void>} */
async function repeat(step, pauseMaxMs) {
  while (!stopped.signal.aborted) {
    await step().catch(tolerate);
    await sleep(Math.random() < 0.5 ? 0 : Math.random() * pauseMaxMs);
  }
}

void Promise.all([watchCounter("k", 300), watchCounter("q", 0), watchPair(), followSum()]);
process.stdin.on("end", () => stopped.abort()).resume();
await Promise.all([
  repeat(compareAndSet, 2000),
  repeat(increment, 3000),
  repeat(writePair, 4000),
  repeat(readPair, 200),
  repeat(hold, 200),
  repeat(updateSum, 800),
]);
writeSync(1, `idle ${id} ${kv.cacheStatistics().hits}\n`);
