export * from "./kv/index";

export interface Options {
  /** Templates, serverless.yml files, Workbench models or CreateTable JSON, by their paths, which have no comma. */
  tables?: string | string[];
  /** Parameters of those files, such as `{ stage: "test" }`. */
  parameters?: Record<string, string>;
  /** A file of items for each table, such as `{ orders: "orders.csv" }`. */
  seed?: Record<string, string>;
  /** Further options of `ringleader start`, such as `["--isolate"]`. `RING_` variables are not passed on. */
  args?: string[];
}

export interface Ringleader {
  /** The URL of the DynamoDB API. */
  endpoint: string;
  /** It is empty if `args` turns Redis off. */
  redisUrl: string;
  consoleUrl: string;
  /** The host:port for `ringctl --coordinators`. */
  grpcAddress: string;
  /** The argument for `new DynamoDBClient()`. */
  clientConfig: { endpoint: string; region: string; credentials: { accessKeyId: string; secretAccessKey: string } };
  /** The environment variables that direct the AWS SDKs, Redis clients and ringctl to this process. */
  env: Record<string, string>;
  pid: number;
  /** Ends the process and deletes its temporary data. It may be called again. */
  stop(): Promise<void>;
  /**
   * Replaces the process and its temporary data with a new one on the same ports, which has only `tables` and `seed`.
   * Clients keep working, but a bucket must be opened again.
   */
  reset(): Promise<void>;
}

/** Starts a process on free ports, and resolves when its tables exist. It ends with the caller at the latest. */
export function start(options?: Options): Promise<Ringleader>;

export interface CacheOptions {
  /** The gRPC addresses of coordinators or gateways. The default is RING_COORDINATORS. */
  coordinators?: string | string[];
  /** The agent gets half of this memory, and each process the other half. The default is 64 MiB, and the least 1 MiB. */
  bytesMax?: number;
  /** The folder with the client certificates of a secured cluster. The default is RING_CERTIFICATES. */
  certificates?: string;
  /** The name of a `ringleader agent` that you run yourself. It replaces `coordinators` and `certificates`. */
  agent?: string;
  /** Makes hits faster, because they no longer run your own middleware. */
  skipMiddleware?: boolean;
  /** Promises that the URL alone selects the cluster, whatever your request handler and your headers do. */
  trustRoute?: boolean;
}

export interface CacheStatistics {
  /** Reads that this process's memory answered. */
  hits: number;
  /** The hits that ran your middleware. */
  slowHits: number;
  /** Reads that the agent answered. */
  misses: number;
  /** Reads that the endpoint answered. */
  bypassed: number;
  /** Times that the agent could not be used. */
  failures: number;
  entries: number;
  bytes: number;
  agentPid: number | null;
  lastFailure: string | null;
  /** The misses and the bypassed reads, by their reasons. */
  reasons: Record<string, number>;
}

export interface Cache {
  statistics(): CacheStatistics;
  /** Returns the statistics in the text format of Prometheus. */
  prometheusText(): string;
  /** Resolves to the agent's metrics, or to nothing without an agent. */
  agentPrometheusText(): Promise<string>;
  /** Makes the client a plain one again. The agent ends with its last user. It may be called again. */
  close(): void;
}

/**
 * Makes a DynamoDB client or document client of the AWS SDK answer repeated reads from memory. The results are never
 * stale. A client and its document clients share one cache, which has the options of the first call.
 */
export function cache(
  client: { send: Function; config: object; middlewareStack: object },
  options?: CacheOptions,
): Cache;
