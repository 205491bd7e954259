// Finds and runs the programs that deploy/release puts into this package.
const { spawn } = require("node:child_process");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");

const ADVICE = "Use the container image ringleader-local instead.";
const FOLDER = path.join(__dirname, `${process.platform}-${process.arch}`);

/** A report with the network would look up the name of every open socket. */
function glibcVersion() {
  const report = /** @type {any} */ (process.report);
  const before = report.excludeNetwork;
  report.excludeNetwork = true;
  try {
    return report.getReport().header.glibcVersionRuntime;
  } finally {
    report.excludeNetwork = before;
  }
}

/** @param {string} name */
function programPath(name, advice = ADVICE) {
  if (process.env.RINGLEADER_BIN) return path.resolve(process.env.RINGLEADER_BIN, name);
  if (!fs.existsSync(FOLDER)) {
    throw new Error(`This package of Ringleader has no program for ${path.basename(FOLDER)}. ${advice}`);
  }
  const needed = fs.readFileSync(path.join(FOLDER, "GLIBC"), "utf8").trim();
  const found = glibcVersion();
  if (!found || found.localeCompare(needed, "en", { numeric: true }) < 0) {
    throw new Error(`Ringleader needs glibc ${needed}, and this system has ${found ?? "none"}. ${advice}`);
  }
  return path.join(FOLDER, "bin", name);
}

/** @param {unknown} error */
function fail(error) {
  console.error(error instanceof Error ? error.message : error);
  process.exit(1);
}

/**
 * Runs a program with this process's arguments, and ends with its exit code.
 * @param {string} name
 */
function run(name) {
  try {
    // The pipe closes even if this process is killed, and that stops the server.
    const child = spawn(programPath(name), process.argv.slice(2), {
      stdio: [name === "ringleader" ? "pipe" : "inherit", "inherit", "inherit"],
      env: { ...process.env, RING_STOP_WITH_STDIN: "true" },
    });
    for (const signal of /** @type {const} */ (["SIGINT", "SIGTERM"])) process.on(signal, () => child.kill(signal));
    child.on("error", fail);
    child.on("exit", (code, signal) => process.exit(signal ? 128 + os.constants.signals[signal] : code));
  } catch (error) {
    fail(error);
  }
}

module.exports = { programPath, run };
