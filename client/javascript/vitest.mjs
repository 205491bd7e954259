import { afterAll, beforeEach } from "vitest";
import { start } from "./index.js";

/** @param {import("./index.js").Options & {resetEachTest?: boolean}} [given] */
export async function useRingleader({ resetEachTest = false, ...options } = {}) {
  const ringleader = await start(options);
  Object.assign(process.env, ringleader.env);
  delete process.env.AWS_PROFILE; // the SDK would prefer its real keys
  afterAll(() => ringleader.stop());
  let tests = 0;
  if (resetEachTest) beforeEach(() => (tests++ === 0 ? undefined : ringleader.reset()));
  return ringleader;
}
