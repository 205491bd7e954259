/// <reference lib="esnext.disposable" />
// Buckets, watches and locks. docs/key-value.md explains them.
import type { CacheStatistics } from "../index";

/** A string is stored as UTF-8. A value has up to 400,000 bytes. */
export type Data = string | Uint8Array;

/** Stores values as UTF-8 text. `JSON` is one. A value that it cannot parse causes a ValidationError. */
export interface Codec<Value> {
  stringify(value: Value): string;
  parse(text: string): Value;
}

/** The values that the writes of a bucket take. One without a codec takes any Data, and returns a Buffer. */
export type Input<Value> = Value | ([Buffer] extends [Value] ? Data : never);

export interface Credentials {
  accessKeyId: string;
  secretAccessKey: string;
  sessionToken?: string;
}

export interface ConnectOptions {
  /** The gRPC addresses of coordinators or gateways. The default is RING_COORDINATORS, and then 127.0.0.1:7000. */
  addresses?: string | string[];
  /** It limits each call with all its attempts. The default is 10 seconds, and the maximum 4 minutes. */
  timeoutMs?: number;
  /** The client folder of a secured cluster. The default is RING_CERTIFICATES. */
  certificates?: string;
  /** A function runs before each read and attempt, so it should cache. The default is AWS's variables or profile. */
  credentials?: Credentials | (() => Credentials | Promise<Credentials>);
  /** It names the client in `ringctl` and in metrics. The default is RINGLEADER_CLIENT_NAME, and then PROGRAM@HOST. */
  name?: string;
  /** Makes repeated reads come from memory. They are never stale. */
  cache?: boolean;
  /** The agent gets half of this memory, and each process the other half. The default is 64 MiB. */
  cacheBytes?: number;
  /** The name of a `ringleader agent` that you run yourself. */
  agent?: string;
}

export interface CallOptions {
  /** A read or a wait then rejects with its reason. A write that may be applied rejects with UnknownOutcomeError. */
  signal?: AbortSignal;
}

export interface WriteOptions extends CallOptions {
  /** The lifetime, by the cluster's clock. It must be positive. */
  ttlMs?: number;
}

export interface WatchOptions extends CallOptions {
  /** Gets the error when the watch is cut off from the cluster, and undefined when it is current again. */
  onStatus?(error: Error | undefined): unknown;
}

export interface FeedOptions extends WatchOptions {
  /** The position of a batch of the same bucket and prefix. Without it, the feed begins with the present entries. */
  after?: string;
  /** The most changes in one batch, from 1 to the default of 1,000. */
  limit?: number;
}

export interface PageOptions extends CallOptions {
  /** The page begins after this key, in its direction. */
  after?: string;
  /** From 1 to 10,000, and by default 50. A page has fewer entries only at the end, or beyond about 1 MiB. */
  limit?: number;
  reverse?: boolean;
}

export interface BucketOptions extends CallOptions {
  /** A new bucket keeps all its keys in one partition. */
  ordered?: boolean;
  /** Rejects with NotFoundError instead of creating the bucket. */
  mustExist?: boolean;
  /** Turns on the record of changes that `changes` needs, which lasts 24 hours. */
  history?: boolean;
}

export interface LockOptions extends CallOptions {
  /** The value that `watchLock` reports, which makes the lock an election. */
  value?: Data;
  /** The lock is lost after this time without a renewal: from 3 seconds to an hour, and by default 30 seconds. */
  termMs?: number;
  /** The call rejects with ConditionFailedError if a live holder still has the lock after this time. */
  waitMs?: number;
  table?: string;
  /** Also deletes the lock's item. It is for names that are seldom used twice. */
  removeOnRelease?: boolean;
}

export interface Entry<Value = Buffer> {
  value: Value;
  /** For `ifVersion`. */
  version: bigint;
  /** The end of its lifetime, by the cluster's clock. */
  expiresAt?: Date;
}

export interface Page<Value = Buffer> {
  entries: (Entry<Value> & { key: string })[];
  /** The `after` of the next page. It is undefined at the end. */
  next: string | undefined;
}

export interface Counter<Sum = number> {
  value: Sum;
  expiresAt: Date | undefined;
}

/** Using a value that the codec cannot parse throws a ValidationError. The other changes are not affected. */
export interface Change<Value = Buffer> {
  key: string;
  /** It is undefined if the key was deleted. */
  value: Value | undefined;
  /** It is undefined for a new key, and for a present entry at the start of a feed. */
  oldValue: Value | undefined;
  /** The end of its lifetime has deleted the key. */
  expired: boolean;
  /** The end of the lifetime of `value`. */
  expiresAt: Date | undefined;
}

export interface ChangeBatch<Value = Buffer> {
  /** A batch without changes only renews the position, so save that too. */
  changes: Change<Value>[];
  /** A feed with this `after` continues with the next batch. */
  position: string;
}

/**
 * Delivers every change once, and those of one key in order. It lasts through outages, and ends with its loop. A
 * permanent error, such as PositionLostError, rejects every further iteration.
 */
export interface Feed<Value = Buffer> extends Watch<ChangeBatch<Value>> {}

export interface Holder {
  token: bigint;
  value: Buffer;
}

export interface PrefixState<Value = Buffer> {
  /** By whole key, in no order. States share their values, so do not change those. */
  values: ReadonlyMap<string, Value>;
  /** The keys that were added, changed or removed since the last state that was delivered. */
  changed: ReadonlySet<string>;
}

/**
 * Delivers the current state, and then later ones. It may skip states, and always ends on the newest. It lasts through
 * outages, and ends with its loop. A permanent error rejects the iteration.
 */
export interface Watch<State> extends AsyncIterableIterator<State>, AsyncDisposable {
  /**
   * The signal ends only this wait, as in `next({ signal: AbortSignal.timeout(1000) })`. Do not use Promise.race for
   * that: the abandoned call would still take the next state, or the next batch of a feed.
   */
  next(options?: CallOptions): Promise<IteratorResult<State>>;
  /** Returns false before the first state, while the watch is cut off from the cluster, and after its end. */
  isCurrent(): boolean;
  close(): void;
}

/** It is renewed until its release, the end of its `await using` block, or the end of the client or the process. */
export interface KeptKey extends AsyncDisposable {
  /** It is aborted at the release, and at the loss with a LostError as its reason. */
  readonly signal: AbortSignal;
  /** Returns false after the loss or the release. It never becomes true again. */
  isHeld(): boolean;
  /** Rejects with LostError if it was lost before. Any other failure is a warning, and the term then ends it. */
  release(): Promise<void>;
}

export interface Lock extends KeptKey {
  /** The fencing token, which exceeds those of all earlier holders. */
  readonly token: bigint;
  /** Returns an entry of TransactItems for a DynamoDBClient, which cancels the transaction of a former holder. */
  check(): {
    ConditionCheck: {
      TableName: string;
      Key: Record<string, { S: string }>;
      ConditionExpression: string;
      ExpressionAttributeValues: Record<string, { N: string }>;
    };
  };
}

/** Tests and changes up to 100 keys atomically. A key may have one condition, and only its last write counts. */
export interface Transaction<Value = Buffer> {
  ifVersion(key: string, version: bigint): this;
  ifAbsent(key: string): this;
  ifPresent(key: string): this;
  /** The commit rejects with FenceLostError if this acquisition has been released, broken or taken over. */
  ifHeld(lock: Lock): this;
  put(key: string, value: Input<Value>, options?: { ttlMs?: number }): this;
  delete(key: string): this;
  /** Adds as the bucket's `increment` does. The increments of one key add up. */
  increment(key: string, by?: number | bigint, options?: { ttlMs?: number }): this;
  /** Applies all writes, or none and rejects with ConditionFailedError. */
  commit(options?: CallOptions): Promise<void>;
}

/** It has the steps of a Transaction, on any buckets of its client. */
export interface ClientTransaction {
  ifVersion<Value>(bucket: Bucket<Value>, key: string, version: bigint): this;
  ifAbsent<Value>(bucket: Bucket<Value>, key: string): this;
  ifPresent<Value>(bucket: Bucket<Value>, key: string): this;
  ifHeld(lock: Lock): this;
  put<Value, Given extends Input<Value>>(
    bucket: Bucket<Value>,
    key: string,
    value: Given,
    options?: { ttlMs?: number },
  ): this;
  delete<Value>(bucket: Bucket<Value>, key: string): this;
  increment<Value>(bucket: Bucket<Value>, key: string, by?: number | bigint, options?: { ttlMs?: number }): this;
  commit(options?: CallOptions): Promise<void>;
}

/** Its reads are linearizable, and a retried write applies once. The result of a read belongs to its caller. */
export interface Bucket<Value = Buffer> {
  readonly name: string;
  readonly isOrdered: boolean;
  /** Resolves to undefined if the key is missing. */
  get(key: string, options?: CallOptions): Promise<Entry<Value> | undefined>;
  /** Reads up to 100 keys, each by itself. */
  batchGet(keys: Iterable<string>, options?: CallOptions): Promise<(Entry<Value> | undefined)[]>;
  /** Reads a whole prefix as one state, in the order of its keys. */
  entries(prefix?: string, options?: CallOptions): Promise<Map<string, Value>>;
  /** Reads the entries of a prefix that follow a key. It costs the same at any place in the prefix. */
  page(prefix?: string, options?: PageOptions): Promise<Page<Value>>;
  /** Yields the keys of a prefix in their order. It reads them page by page. */
  list(prefix?: string, options?: CallOptions): AsyncIterableIterator<string>;
  /** Replaces the value and its lifetime. */
  put(
    key: string,
    value: Input<Value>,
    options?: WriteOptions & { ifAbsent?: boolean; ifVersion?: bigint },
  ): Promise<void>;
  /**
   * Stores the result of `change`, and resolves to it. Undefined stands for a missing key, so returning it deletes. The
   * function runs again after a conflict, and the call rejects with ConditionFailedError after 100 runs. The key keeps
   * its lifetime, and gets `ttlMs` only if it has none.
   */
  update(
    key: string,
    change: (old: Value | undefined) => Input<Value> | PromiseLike<Input<Value>>,
    options?: WriteOptions,
  ): Promise<Value>;
  update(
    key: string,
    change: (old: Value | undefined) => Input<Value> | undefined | PromiseLike<Input<Value> | undefined>,
    options?: WriteOptions,
  ): Promise<Value | undefined>;
  /** Without `ifVersion`, it also succeeds if the key is missing. */
  delete(key: string, options?: CallOptions & { ifVersion?: bigint }): Promise<void>;
  /** Adds to a decimal integer, and resolves to the sum. The key gets `ttlMs` only if it has no lifetime. */
  increment(key: string, by?: number, options?: WriteOptions): Promise<number>;
  increment(key: string, by: bigint, options?: WriteOptions): Promise<bigint>;
  /** Does the same, and also resolves to the end of the counter's lifetime. */
  incrementCounter(key: string, by?: number, options?: WriteOptions): Promise<Counter>;
  incrementCounter(key: string, by: bigint, options?: WriteOptions): Promise<Counter<bigint>>;
  /** Gives the value a new lifetime; null is unlimited. Rejects with ConditionFailedError if the key is missing. */
  touch(key: string, ttlMs: number | null, options?: CallOptions): Promise<void>;
  /** Applies up to 100 independent writes. After UnknownOutcomeError, any of them may have been applied. */
  batchWrite(
    batch: { puts?: Record<string, Input<Value>> | Iterable<[string, Input<Value>]>; deletes?: Iterable<string> },
    options?: WriteOptions,
  ): Promise<void>;
  /** Resolves to the number of deleted keys. It is not atomic, is never retried, and waits up to 10 minutes. */
  deletePrefix(prefix: string, options?: CallOptions & { timeoutMs?: number }): Promise<number>;
  transaction(): Transaction<Value>;
  watch(key: string, options?: WatchOptions): Watch<Entry<Value> | undefined>;
  /** Follows a prefix. A state never has half of a transaction. */
  watchPrefix(prefix: string, options?: WatchOptions): Watch<PrefixState<Value>>;
  /** Follows the changes of a prefix. The bucket needs `history`. A slow loop holds about 8 MiB of them. */
  changes(prefix?: string, options?: FeedOptions): Feed<Value>;
  /** Stores a key that lives while this process renews it. Its term is 10 seconds by default. */
  keep(key: string, value: Input<Value>, options?: CallOptions & { termMs?: number }): Promise<KeptKey>;
}

export interface Client extends AsyncDisposable {
  /** Opens a bucket, and creates it if it is missing. A codec converts the values of all calls of this handle. */
  bucket<Value>(name: string, options: BucketOptions & { codec: Codec<Value> }): Promise<Bucket<Value>>;
  bucket(name: string, options?: BucketOptions & { codec?: undefined }): Promise<Bucket>;
  transaction(): ClientTransaction;
  /** Waits in the lock's queue, also through an outage. `signal` ends only the wait. */
  lock(name: string, options?: LockOptions): Promise<Lock>;
  /** Follows the holder of a lock, which is undefined while the lock is free. */
  watchLock(name: string, options?: WatchOptions & { table?: string }): Watch<Holder | undefined>;
  /** Returns the counts of this client's reads. They are all 0 without the option `cache`. */
  cacheStatistics(): CacheStatistics;
  /** Returns those counts, and the hits and misses of each bucket, in the text format of Prometheus. */
  prometheusText(): string;
  /** Releases the locks and kept keys, and ends the watches. */
  close(): Promise<void>;
}

/** Returns a client at once. It connects at its first call, and keeps the process alive only during a call. */
export function connect(options?: ConnectOptions): Client;

/** The base of all errors of a client. */
export class RingleaderError extends Error {}
/** The call never succeeds as it is. */
export class ValidationError extends RingleaderError {}
/** A condition does not hold, or a lock was not free in time. Nothing was written. */
export class ConditionFailedError extends RingleaderError {
  /** These two name the key whose condition has failed, if there is one. */
  readonly bucket: string | undefined;
  readonly key: string | undefined;
}
/** A transaction's lock is no longer held, so a retry cannot succeed. */
export class FenceLostError extends ConditionFailedError {
  /** The name of the lock. */
  readonly lock: string;
}
/** The changes after a feed's position are gone. Start a feed without one, which begins with the present entries. */
export class PositionLostError extends RingleaderError {}
/** A lock or a kept key no longer belongs to this client. */
export class LostError extends RingleaderError {}
/** The bucket does not exist. A missing key is not an error. */
export class NotFoundError extends RingleaderError {}
/** The cluster has refused the credentials, or their policies do not allow the call. */
export class AccessDeniedError extends RingleaderError {}
/** No server has answered in time. The call has changed no key. */
export class UnavailableError extends RingleaderError {}
/** A write has ended without a definite answer. It may have been applied, or may still be. */
export class UnknownOutcomeError extends RingleaderError {}
