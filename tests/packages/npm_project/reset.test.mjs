// Protects Vitest's reset: each test finds no data of an earlier one, also through clients and caches that outlast it.
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { connect } from "ringleader";
import { useRingleader } from "ringleader/vitest";
import { expect, test } from "vitest";

const ringleader = await useRingleader({ resetEachTest: true });
const [kv, db] = [connect({ cache: true, timeoutMs: 120_000 }), new DynamoDB(ringleader.clientConfig)];

test.each(["first", "second", "third"])("the %s test begins empty", async (name) => {
  expect((await db.listTables({})).TableNames).toEqual([]);
  const bucket = await kv.bucket("settings");
  expect(await bucket.get("writer")).toBeUndefined();
  await bucket.put("writer", name);
  const { hits } = kv.cacheStatistics();
  while (kv.cacheStatistics().hits === hits) expect(String((await bucket.get("writer"))?.value)).toBe(name);
});
