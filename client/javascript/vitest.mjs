import { afterAll } from "vitest";
import { start } from "./index.js";

/** @param {import("./index.js").Options} [options] */
export async function useRingleader(options) {
  const ringleader = await start(options);
  Object.assign(process.env, ringleader.env);
  delete process.env.AWS_PROFILE; // the SDK would prefer its real keys
  afterAll(() => ringleader.stop());
  return ringleader;
}
