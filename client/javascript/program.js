// Finds and runs the programs: those that deploy/release puts into this package, or else those on the PATH.
const { childProcess, fs, os, path } = require("./builtins.js");

const ADVICE = "The container image ringleader-local runs on any system.";
const SYSTEM = `${process.platform}-${process.arch}`;

/** Returns the folder of this package. A bundle has only its code, so it looks for an installed one. */
function packageFolder() {
  const own = typeof __dirname === "string" ? __dirname : ".";
  if (fs.existsSync(path.join(own, "cache/rehearsal.js"))) return own;
  for (const start of [own, path.dirname(process.argv[1] ?? "."), "."]) {
    for (let folder = path.resolve(start); ; folder = path.dirname(folder)) {
      const installed = path.join(folder, "node_modules/ringleader");
      if (fs.existsSync(path.join(installed, "cache/rehearsal.js"))) return installed;
      if (folder === path.dirname(folder)) break;
    }
  }
  return undefined;
}

/**
 * Searches the PATH. It skips scripts, because this package and the wheel install some of the same names.
 * @param {string} name
 */
function nativeProgram(name) {
  for (const folder of (process.env.PATH ?? "").split(path.delimiter).filter(path.isAbsolute)) {
    const magic = Buffer.alloc(4);
    let file;
    try {
      fs.accessSync(path.join(folder, name), fs.constants.X_OK);
      file = fs.openSync(path.join(folder, name), "r");
      fs.readSync(file, magic);
      if (magic.toString("latin1") === "\x7fELF") return fs.realpathSync(path.join(folder, name));
    } catch {
      // This folder has no such program.
    } finally {
      if (file !== undefined) fs.closeSync(file);
    }
  }
  return undefined;
}

/**
 * An archive has the cache's modules beside its programs, and a Debian package has them in lib/ringleader.
 * @param {string} name
 * @param {string} advice
 */
function installedPath(name, advice) {
  const program = (name === "ringctl" && nativeProgram(name)) || nativeProgram("ringleader");
  if (!program) return undefined;
  const found = ["..", "../../lib/ringleader"].map((folder) => path.join(program, folder, name)).find(fs.existsSync);
  if (found) return found;
  throw new Error(`The installation of ${program} lacks ${name}. Install all of release 0.10.0 or later. ${advice}`);
}

/**
 * Returns the error for a package without programs, or for a bundle that has no package.
 * @param {boolean} isBundle
 * @param {string} advice
 */
function missingPrograms(isBundle, advice) {
  if (isBundle) {
    return new Error(
      "A bundle lacks Ringleader's programs, and the PATH has none. Put the package into a folder node_modules " +
        `beside the bundle, or set RINGLEADER_BIN to a copy of its folder ${SYSTEM}/bin.`,
    );
  }
  const install =
    ", and the PATH has none. Install Ringleader's Debian package, or add the folder bin of its archive to the PATH";
  return new Error(
    `This package of Ringleader has no program for ${SYSTEM}${process.platform === "linux" ? install : ""}. ${advice}`,
  );
}

/** @type {string | undefined} */
let glibc;

/** Returns an empty string with another C library. process.report would wait for every worker thread. */
function glibcVersion() {
  const library = () => /\/\S*\/libc(\.so\.6|-2\.\d+\.so)$/m.exec(fs.readFileSync("/proc/self/maps", "latin1"))?.[0];
  try {
    const content = fs.readFileSync(library() ?? "");
    const start = content.indexOf("release version ");
    return /^release version (\d+\.\d+)/.exec(content.toString("latin1", start, start + 40))?.[1] ?? "";
  } catch {
    // /proc is not mounted, or an upgrade has replaced the library.
    return /\d+\.\d+/.exec(String(childProcess.spawnSync("getconf", ["GNU_LIBC_VERSION"]).stdout))?.[0] ?? "";
  }
}

/** @param {string} name */
function programPath(name, advice = ADVICE) {
  if (process.env.RINGLEADER_BIN) return path.resolve(process.env.RINGLEADER_BIN, name);
  const own = packageFolder();
  const folder = own && path.join(own, SYSTEM);
  if (!folder || !fs.existsSync(folder)) {
    const installed = process.platform === "linux" && installedPath(name, advice);
    if (installed) return installed;
    throw missingPrograms(!own, advice);
  }
  const needed = fs.readFileSync(path.join(folder, "GLIBC"), "utf8").trim();
  glibc ??= glibcVersion();
  if (!glibc || glibc.localeCompare(needed, "en", { numeric: true }) < 0) {
    throw new Error(`Ringleader needs glibc ${needed}, and this system has ${glibc || "none"}. ${advice}`);
  }
  return path.resolve(folder, "bin", name);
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
    const child = childProcess.spawn(programPath(name), process.argv.slice(2), {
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
