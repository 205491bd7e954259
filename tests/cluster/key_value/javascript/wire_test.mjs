// Protects the package's protobuf encoding at the limits of its numbers, lengths and buffers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { decode, encode } from "../../../../client/javascript/kv/wire.js";

test("messages have protobuf's bytes", () => {
  const request = { bucket: "b", key: "é", by: -1n, ttlMs: 300n, call: { id: "i", attempt: 2 } };
  const bytes = "0a0162" + "1202c3a9" + "18ffffffffffffffffff01" + "20ac02" + "7a050a01691002";
  assert.equal(encode("IncrementRequest", request).toString("hex"), bytes);
  assert.deepEqual(decode("IncrementRequest", Buffer.from(bytes, "hex")), request);
});

test("numbers and nested lengths survive at each of their sizes", () => {
  for (let bits = 0n; bits <= 64n; bits++) {
    const place = { waiter: 2n ** bits - 1n, ticket: 2n ** bits - 1n };
    assert.deepEqual(decode("Place", encode("Place", place)), place);
  }
  // The second write crosses the end of the scratch buffer at each of its bytes. A huge message resets that buffer.
  const huge = { value: Buffer.alloc(1 << 20) };
  for (const limit of [128, 16_384, 65_536]) {
    for (let size = limit - 250; size <= limit; size++) {
      if (limit === 65_536) encode("Value", huge);
      const writes = [Math.max(0, size), 200].map((length) => ({ key: "k", value: Buffer.alloc(length, 7) }));
      assert.deepEqual(decode("BatchWriteRequest", encode("BatchWriteRequest", { writes })), { writes });
    }
  }
});

test("unknown fields are skipped, and a message that is cut off is refused", () => {
  const unknown = "48ac02" + "510102030405060708" + "5a020102" + "6501020304";
  assert.deepEqual(decode("Value", Buffer.from(`${unknown}0801`, "hex")), { found: true });
  for (const bytes of ["08", "120301", "5a05"]) {
    assert.throws(() => decode("Value", Buffer.from(bytes, "hex")), RangeError);
  }
});

test("a decoded value keeps no memory but its own, so a cache can count it", () => {
  assert.equal(decode("Value", encode("Value", { value: Buffer.alloc(100) })).value.buffer.byteLength, 100);
});
