// Starts the agent that all processes with the same user, cluster and settings share.
const { childProcess, crypto, performance } = require("../builtins.js");
const { programPath } = require("../program.js");
const { defaultName } = require("./settings.js");

const START_PERIOD_MS = 1000;
const STARTS_MAX = 8;

/** The agent lives while a process is connected to it, or holds the pipe of its standard error. */
class Launcher {
  /** The starts since the last connection. */
  starts = 0;
  #nextStart = 0;
  #errors = "";
  #isManual;
  /** @type {Record<string, string>} */
  #variables;
  /** @type {import("node:net").Socket | undefined} */
  #pipe;

  /**
   * @param {import("./settings.js").Settings} settings
   * @param {string} label
   */
  constructor(settings, label) {
    this.#isManual = Boolean(settings.agent);
    this.#variables = {
      RING_COORDINATORS: settings.coordinators,
      RING_CACHE_BYTES: String(Math.floor(settings.bytesMax / 2)),
      RING_ROUTE: process.env.RING_ROUTE || "auto",
      ...(label.includes("/secured/") && { RING_CERTIFICATES: settings.certificates }),
      ...(settings.name && { RINGLEADER_CLIENT_NAME: settings.name }),
    };
    const named = ["2", label.split("/")[0], ...Object.values(this.#variables)].join("\n");
    this.name = settings.agent ?? crypto.createHash("sha256").update(named).digest("hex").slice(0, 32);
  }

  /** Starts an agent unless one is starting. Throws the cause if the previous start has failed. */
  ensureStarted() {
    if (this.#isManual) {
      const advice = `start \`ringleader agent --name ${this.name}\``;
      throw new Error(`this user runs no agent called ${this.name} of this release or a later one; ${advice}`);
    }
    if (this.#variables.RING_CERTIFICATES === "") {
      throw new Error("the cluster is secured; set the option `certificates` or RING_CERTIFICATES");
    }
    if (this.#pipe) {
      if (!this.#pipe.destroyed) return;
      this.release();
      // An agent ends without a message if another process has started one first.
      if (this.#errors || this.starts >= STARTS_MAX) {
        throw new Error(`the agent has ended: ${this.#errors.trim() || "no message"}`);
      }
    }
    if (performance.now() >= this.#nextStart) this.#start();
  }

  #start() {
    this.starts++;
    this.#nextStart = performance.now() + START_PERIOD_MS;
    this.#errors = "";
    const inherited = Object.entries(process.env).filter(([name]) => !/^(RING|AWS)_/.test(name));
    const words = ["agent", "--stop-when-unused", `--name=${this.name}`];
    // In its own session, the agent keeps answering writers while the application's group is stopped.
    const child = childProcess.spawn(programPath("ringleader"), words, {
      env: { ...Object.fromEntries(inherited), RINGLEADER_CLIENT_NAME: defaultName(), ...this.#variables },
      cwd: "/",
      detached: true,
      stdio: ["ignore", "ignore", "pipe"],
    });
    /** @param {unknown} text */
    const note = (text) => (this.#errors = `${this.#errors}${text}`.slice(-4096));
    child.on("error", note).unref();
    this.#pipe = /** @type {import("node:net").Socket} */ (child.stderr);
    this.#pipe.on("data", note).on("error", note).unref();
  }

  release() {
    this.#pipe?.destroy();
    this.#pipe = undefined;
  }
}

module.exports = { Launcher };
