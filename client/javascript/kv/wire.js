// Protobuf's encoding of the messages in schema.js. A missing field is undefined, and a number of 64 bits a bigint.
const { ValidationError } = require("./errors.js");
const { messages } = require("./schema.js");

const [VARINT, FIXED64, DELIMITED, FIXED32] = [0, 1, 2, 5];
const INTEGERS = new Set(["bool", "uint32", "uint64", "int64"]);
const layouts = new Map(Object.entries(messages).map(([type, fields]) => [type, Object.entries(fields)]));

/** @param {number | bigint} value */
function varint(value) {
  const bytes = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Buffer.from([...bytes, Number(rest)]);
}

/**
 * @param {string} name
 * @param {string} type
 * @param {any} value
 */
function bytesOf(name, type, value) {
  if (type !== "string") return type === "bytes" ? value : encode(type, value);
  if (typeof value !== "string") throw new TypeError(`${name} must be a string, not ${typeof value}.`);
  // Different keys with a lone surrogate would become the same one.
  if (/\p{Surrogate}/u.test(value)) throw new ValidationError(`${name} has a lone surrogate, which UTF-8 lacks`);
  return Buffer.from(value);
}

/**
 * @param {string} type
 * @param {Record<string, any>} message
 * @returns {Buffer}
 */
function encode(type, message) {
  const parts = [];
  for (const [number, [name, kind, isRepeated]] of layouts.get(type) ?? []) {
    if (message[name] === undefined) continue;
    const tag = Number(number) << 3;
    for (const value of isRepeated ? message[name] : [message[name]]) {
      if (INTEGERS.has(kind)) {
        parts.push(varint(tag | VARINT), varint(value));
      } else if (kind === "fixed64") {
        const bytes = Buffer.alloc(8);
        bytes.writeBigUInt64LE(value);
        parts.push(varint(tag | FIXED64), bytes);
      } else {
        const bytes = bytesOf(name, kind, value);
        parts.push(varint(tag | DELIMITED), varint(bytes.length), bytes);
      }
    }
  }
  return Buffer.concat(parts);
}

/**
 * @param {string} kind
 * @param {any} raw
 */
function valueOf(kind, raw) {
  if (kind === "string") return raw.toString();
  if (kind === "bytes") return Buffer.from(raw); // A part of a Buffer would keep all of it alive.
  if (kind === "fixed64") return raw.readBigUInt64LE();
  if (kind === "bool") return raw !== 0n;
  if (kind === "int64") return BigInt.asIntN(64, raw);
  return INTEGERS.has(kind) ? raw : decode(kind, raw);
}

/**
 * @param {string} type
 * @param {Buffer} bytes
 * @returns {any}
 */
function decode(type, bytes) {
  /** @type {Record<string, any>} */
  const message = {};
  let place = 0;
  const integer = () => {
    for (let value = 0n, shift = 0n; ; shift += 7n) {
      const byte = bytes.readUInt8(place++);
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) return value;
    }
  };
  while (place < bytes.length) {
    const tag = Number(integer());
    const form = tag & 7;
    const size = form === DELIMITED ? Number(integer()) : form === FIXED32 ? 4 : 8;
    const raw = form === VARINT ? integer() : bytes.subarray(place, (place += size));
    if (place > bytes.length) throw new RangeError(`a ${type} is cut off`);
    const [name, kind, isRepeated] = messages[type][tag >> 3] ?? [];
    if (isRepeated) (message[name] ??= []).push(valueOf(kind, raw));
    else if (name) message[name] = valueOf(kind, raw);
  }
  return message;
}

module.exports = { decode, encode };
