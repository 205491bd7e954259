import type { Options, Ringleader } from "./index.js";

export interface VitestOptions extends Options {
  /** Calls `reset` between the tests, which must then not run concurrently. */
  resetEachTest?: boolean;
}

/** Starts a process for the current test file, and sets its `env`. Await it in a setup file or a test file. */
export function useRingleader(options?: VitestOptions): Promise<Ringleader>;
