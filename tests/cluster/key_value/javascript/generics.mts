// Protects the declarations: a codec's type reaches every call, and a bucket without one keeps the types of 0.13.
import { ConditionFailedError, FenceLostError, connect } from "ringleader";
import type { Bucket, Entry, PrefixState, Transaction } from "ringleader";

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
/** `typeOf(value).is<Wanted>(true)` compiles only for exactly that type, and so not for `any`. */
declare function typeOf<Found>(value: Found): { is<Wanted>(proof: Same<Found, Wanted>): void };
type Product = { price: number };

const kv = connect();
const bytes: Bucket = await kv.bucket("bytes", { ordered: true });
const products = await kv.bucket<Product>("products", { codec: JSON, history: true });
const numbers = await kv.bucket("numbers", { codec: { stringify: (n: number) => `${n}`, parse: Number } });
typeOf(numbers).is<Bucket<number>>(true);
await (await kv.bucket("untyped", { codec: JSON })).put("k", { any: ["thing"] });

typeOf(await bytes.get("k")).is<Entry | undefined>(true);
typeOf(await bytes.entries()).is<Map<string, Buffer>>(true);
typeOf(await bytes.update("k", (old) => `${old}!`)).is<Buffer>(true);
for await (const state of bytes.watchPrefix("")) typeOf(state).is<PrefixState>(true);
const steps: Transaction = bytes.transaction().put("a", "text").put("b", new Uint8Array(1)).increment("c");
await steps.commit();

typeOf((await products.get("k"))?.value).is<Product | undefined>(true);
typeOf((await products.get("k"))?.expiresAt).is<Date | undefined>(true);
typeOf((await products.batchGet(["k"]))[0]?.value).is<Product | undefined>(true);
typeOf(await products.entries()).is<Map<string, Product>>(true);
typeOf((await products.page("p/", { limit: 5 })).entries[0].value).is<Product>(true);
typeOf(await products.update("k", async (old) => ({ price: (old?.price ?? 0) + 1 }))).is<Product>(true);
typeOf(await products.update("k", (old) => (old?.price ? old : undefined))).is<Product | undefined>(true);
typeOf((await products.incrementCounter("k", 1n)).value).is<bigint>(true);
for await (const state of products.watch("k")) typeOf(state?.value).is<Product | undefined>(true);
for await (const { values } of products.watchPrefix("")) typeOf(values).is<ReadonlyMap<string, Product>>(true);
for await (const { changes } of products.changes("")) typeOf(changes[0].oldValue).is<Product | undefined>(true);
await kv.transaction().put(products, "k", { price: 1 }).put(bytes, "k", "text").increment(bytes, "sold").commit();

// @ts-expect-error: a bucket without a codec takes no objects
await bytes.put("k", { price: 1 });
// @ts-expect-error: a type needs a codec
await kv.bucket<Product>("products", { history: true });
// @ts-expect-error: a text is no product
await products.put("k", "text");
// @ts-expect-error: the price is a number
await products.update("k", () => ({ price: "1" }));
// @ts-expect-error: the same holds in a batch
await products.batchWrite({ puts: { k: "text" } });
// @ts-expect-error: and for a kept key
await products.keep("k", "text");
// @ts-expect-error: and in a bucket's transaction
products.transaction().put("k", "text");
// @ts-expect-error: the value of a step has the type of its bucket
kv.transaction().put(products, "k", "text");

const lost: ConditionFailedError = new FenceLostError();
typeOf(lost.key).is<string | undefined>(true);
if (lost instanceof FenceLostError) typeOf(lost.lock).is<string>(true);
