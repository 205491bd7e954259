/// <reference lib="esnext.disposable" />
// Buckets, watches and locks. docs/key-value.md explains them.
import type { CacheStatistics } from "../index";

/** A string is stored as UTF-8. A value has up to 400,000 bytes. */
export type Data = string | Uint8Array;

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
  /** The name that `ringctl locks` shows. */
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

export interface Entry {
  value: Buffer;
  /** For `ifVersion`. */
  version: bigint;
}

export interface Holder {
  token: bigint;
  value: Buffer;
}

export interface PrefixState {
  /** By whole key, in no order. States share their buffers, so do not change those. */
  values: ReadonlyMap<string, Buffer>;
  /** The keys that were added, changed or removed since the last state that was delivered. */
  changed: ReadonlySet<string>;
}

/**
 * Delivers the current state, and then later ones. It may skip states, and always ends on the newest. It lasts through
 * outages, and ends with its loop. A permanent error rejects the iteration.
 */
export interface Watch<State> extends AsyncIterableIterator<State>, AsyncDisposable {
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
  /** Rejects with LostError if it was lost before. After UnknownOutcomeError, it ends with its term at the latest. */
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
export interface Transaction {
  ifVersion(key: string, version: bigint): this;
  ifAbsent(key: string): this;
  ifPresent(key: string): this;
  /** Requires that this acquisition of the lock has not been released, broken or taken over. */
  ifHeld(lock: Lock): this;
  put(key: string, value: Data, options?: { ttlMs?: number }): this;
  delete(key: string): this;
  /** Applies all writes, or none and rejects with ConditionFailedError. */
  commit(options?: CallOptions): Promise<void>;
}

/** Its reads are linearizable, and a retried write applies once. */
export interface Bucket {
  readonly name: string;
  readonly isOrdered: boolean;
  /** Resolves to undefined if the key is missing. */
  get(key: string, options?: CallOptions): Promise<Entry | undefined>;
  /** Reads up to 100 keys, each by itself. */
  batchGet(keys: Iterable<string>, options?: CallOptions): Promise<(Entry | undefined)[]>;
  entries(prefix?: string, options?: CallOptions): Promise<Map<string, Buffer>>;
  /** Yields the keys of a prefix, which it reads page by page. An ordered bucket sorts them. */
  list(prefix?: string, options?: CallOptions): AsyncIterableIterator<string>;
  /** Replaces the value and its lifetime. */
  put(key: string, value: Data, options?: WriteOptions & { ifAbsent?: boolean; ifVersion?: bigint }): Promise<void>;
  /** Without `ifVersion`, it also succeeds if the key is missing. */
  delete(key: string, options?: CallOptions & { ifVersion?: bigint }): Promise<void>;
  /** Adds to a decimal integer, and resolves to the sum. The key gets `ttlMs` only if it has no lifetime. */
  increment(key: string, by?: number, options?: WriteOptions): Promise<number>;
  increment(key: string, by: bigint, options?: WriteOptions): Promise<bigint>;
  /** Gives the value a new lifetime; null is unlimited. Rejects with ConditionFailedError if the key is missing. */
  touch(key: string, ttlMs: number | null, options?: CallOptions): Promise<void>;
  /** Applies up to 100 independent writes. After UnknownOutcomeError, any of them may have been applied. */
  batchWrite(
    batch: { puts?: Record<string, Data> | Iterable<[string, Data]>; deletes?: Iterable<string> },
    options?: WriteOptions,
  ): Promise<void>;
  /** Resolves to the number of deleted keys. It is not atomic, is never retried, and waits up to 10 minutes. */
  deletePrefix(prefix: string, options?: CallOptions & { timeoutMs?: number }): Promise<number>;
  transaction(): Transaction;
  watch(key: string, options?: WatchOptions): Watch<Entry | undefined>;
  /** Follows a prefix of an ordered bucket. A state never has half of a transaction. */
  watchPrefix(prefix: string, options?: WatchOptions): Watch<PrefixState>;
  /** Stores a key that lives while this process renews it. Its term is 10 seconds by default. */
  keep(key: string, value: Data, options?: CallOptions & { termMs?: number }): Promise<KeptKey>;
}

export interface Client extends AsyncDisposable {
  /** Opens a bucket, and creates it if it is missing. Without `ordered`, a bucket of either kind opens. */
  bucket(name: string, options?: CallOptions & { ordered?: boolean; mustExist?: boolean }): Promise<Bucket>;
  /** Waits in the lock's queue, also through an outage. `signal` ends only the wait. */
  lock(name: string, options?: LockOptions): Promise<Lock>;
  /** Follows the holder of a lock, which is undefined while the lock is free. */
  watchLock(name: string, options?: WatchOptions & { table?: string }): Watch<Holder | undefined>;
  /** Returns the counts of this client's reads. They are all 0 without the option `cache`. */
  cacheStatistics(): CacheStatistics;
  /** Returns those counts in the text format of Prometheus. */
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
export class ConditionFailedError extends RingleaderError {}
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
