// Lets the agents release their leases before this process exits, which may kill them.
const { fs, performance, workerThreads } = require("../builtins.js");
const { addon, closeSocket } = require("./addon.js");

const WAIT_MS_MAX = 300; // the shortest lease term
const GREETING_BYTES = 12;
const LEAVE = Buffer.from("\0\0\0\0\x0a\0\0\0Leave\n\n\n\n\n");

/** @type {Set<string>} */
const addresses = new Set();

/**
 * The event loop has ended, so this polls.
 * @param {number} socket
 * @param {number} end
 */
function awaitReply(socket, end) {
  for (let received = 0; received <= GREETING_BYTES && performance.now() < end; ) {
    try {
      received += fs.readSync(socket, Buffer.alloc(64)) || Infinity;
    } catch (error) {
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== "EAGAIN") return;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
  }
}

function leave() {
  const end = performance.now() + WAIT_MS_MAX;
  for (const address of addresses) {
    const socket = addon().connect(Buffer.from(address));
    if (socket < 0) continue;
    try {
      fs.writeSync(socket, LEAVE);
      awaitReply(socket, end);
    } catch {
      // The agent has ended already, or this is Deno, whose fs cannot use the socket.
    }
    closeSocket(socket);
  }
}

/** @param {string} address The socket of an agent that this process uses. */
function leaveAtExit(address) {
  // The other threads still use the agent when a worker ends.
  if (addresses.size === 0 && workerThreads.isMainThread) process.once("exit", leave);
  addresses.add(address);
}

module.exports = { leaveAtExit };
