export interface Options {
  /** Templates, serverless.yml files, Workbench models or CreateTable JSON, by their paths. */
  tables?: string | string[];
  /** Parameters of those files, such as `{ stage: "test" }`. */
  parameters?: Record<string, string>;
  /** A file of items for each table, such as `{ orders: "orders.csv" }`. */
  seed?: Record<string, string>;
  /** Further options of `ringleader start`, such as `["--isolate"]`. */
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
}

/** Starts a process on free ports, and resolves when its tables exist. It ends with the caller at the latest. */
export function start(options?: Options): Promise<Ringleader>;
