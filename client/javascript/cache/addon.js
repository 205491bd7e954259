// Loads client/board/node_addon.cc.
const { fs, net } = require("../builtins.js");
const { programPath } = require("../program.js");

/**
 * A negative number is a system error.
 * @typedef {object} Addon
 * @property {(address: Buffer) => number} connect Returns a socket whose peer has this process's user.
 * @property {(socket: number, greeting: Buffer) => object | number} receiveBoard Returns the mapped board.
 * @property {(board: object) => number} unmap Ends all tickets of the board.
 * @property {(board: object, ticket: Uint8Array) => number} check Returns 1 if the ticket's result is current.
 */

/** @type {Addon | undefined} */
let loaded;

/** Throws if this system cannot run the cache. */
function addon() {
  if (loaded) return loaded;
  const target = { exports: /** @type {Addon} */ ({}) };
  process.dlopen(target, programPath("ringleader-board.node", "All reads go to the endpoint."));
  return (loaded = target.exports);
}

/** @param {number} socket A result of connect(). This never throws, because it also runs among the exit handlers. */
function closeSocket(socket) {
  try {
    fs.closeSync(socket);
  } catch {
    try {
      // Deno's fs knows only the descriptors that it has opened itself, but its sockets adopt any.
      new net.Socket({ fd: socket }).on("error", () => {}).destroy();
    } catch {
      // The descriptor ends with the process.
    }
  }
}

module.exports = { addon, closeSocket };
