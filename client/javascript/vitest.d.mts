import type { Options, Ringleader } from "./index.js";

/** Starts a process for the current test file, and sets its `env`. Await it in a setup file or a test file. */
export function useRingleader(options?: Options): Promise<Ringleader>;
