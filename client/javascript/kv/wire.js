// Protobuf's encoding of the messages in schema.js. A missing field is undefined, and a number of 64 bits a bigint.
const { ValidationError } = require("./errors.js");
const { messages, responses } = require("./schema.js");

const [VARINT, FIXED64, DELIMITED, FIXED32] = [0, 1, 2, 5];
/** @type {Record<string, number>} The other types are delimited. */
const FORMS = { bool: VARINT, uint32: VARINT, uint64: VARINT, int64: VARINT, fixed64: FIXED64 };
const SCRATCH_BYTES = 64 << 10;
const SCRATCH_BYTES_MAX = 1 << 20; // A buffer that has grown beyond this is not kept.
const NUMBER_BYTES_MAX = 10;
// A loop copies a shorter text faster than a call of Node's native code does.
const SHORT_TEXT_LENGTH = 64;

/** @typedef {{name: string, type: string, tag: number, isRepeated: boolean, nested?: Layout}} Field */
/** @typedef {{fields: Field[], byTag: Field[]}} Layout */

/** @type {Record<string, Layout>} */
const layouts = Object.fromEntries(Object.keys(messages).map((type) => [type, { fields: [], byTag: [] }]));
for (const [message, fields] of Object.entries(messages)) {
  for (const [number, [name, type, isRepeated = false]] of Object.entries(fields)) {
    const tag = (Number(number) << 3) | (FORMS[type] ?? DELIMITED);
    const field = { name, type, tag, isRepeated, nested: layouts[type] };
    layouts[message].fields.push(field);
    layouts[message].byTag[tag] = field;
  }
}
const requestLayouts = new Map(Object.keys(responses).map((method) => [method, layouts[`${method}Request`]]));

/** Builds each message in one scratch buffer, and returns a copy. */
class Writer {
  #bytes = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
  #place = 0;

  /**
   * @param {Layout} layout
   * @param {Record<string, any>} message
   */
  encode(layout, message) {
    this.#place = 0;
    try {
      this.#message(layout, message);
      const encoded = Buffer.allocUnsafe(this.#place);
      this.#bytes.copy(encoded, 0, 0, this.#place);
      return encoded;
    } finally {
      if (this.#bytes.length > SCRATCH_BYTES_MAX) this.#bytes = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
    }
  }

  /** @param {number} count */
  #reserve(count) {
    if (this.#place + count <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(2 * this.#place + count + SCRATCH_BYTES);
    this.#bytes.copy(larger, 0, 0, this.#place);
    this.#bytes = larger;
  }

  /**
   * @param {Layout} layout
   * @param {Record<string, any>} message
   */
  #message(layout, message) {
    for (const field of layout.fields) {
      const value = message[field.name];
      if (value === undefined) continue;
      if (field.isRepeated) for (const each of value) this.#field(field, each);
      else this.#field(field, value);
    }
  }

  /**
   * @param {Field} field
   * @param {any} value
   */
  #field({ name, type, tag, nested }, value) {
    this.#reserve(2 * NUMBER_BYTES_MAX); // for the tag, and a number or a length
    this.#number(tag);
    if (nested) this.#nested(nested, value);
    else if (type === "string") this.#string(name, value);
    else if (type === "bytes") this.#delimited(value);
    else if (type === "fixed64") this.#place = this.#bytes.writeBigUInt64LE(value, this.#place);
    else this.#number(typeof value === "boolean" ? Number(value) : value);
  }

  /** @param {number | bigint} value The caller has reserved its room. */
  #number(value) {
    if (typeof value === "number" && value === value >>> 0) {
      for (; value > 127; value >>>= 7) this.#bytes[this.#place++] = (value & 127) | 128;
      this.#bytes[this.#place++] = value;
    } else {
      let rest = BigInt.asUintN(64, BigInt(value));
      for (; rest > 127n; rest >>= 7n) this.#bytes[this.#place++] = Number(rest & 127n) | 128;
      this.#bytes[this.#place++] = Number(rest);
    }
  }

  /** @param {Uint8Array} value */
  #delimited(value) {
    this.#number(value.length);
    this.#reserve(value.length);
    this.#bytes.set(value, this.#place);
    this.#place += value.length;
  }

  /**
   * @param {string} name
   * @param {unknown} value
   */
  #string(name, value) {
    if (typeof value !== "string") throw new TypeError(`${name} must be a string, not ${typeof value}.`);
    if (value.length <= SHORT_TEXT_LENGTH && this.#ascii(value)) return;
    // Different keys with a lone surrogate would become the same one.
    if (/\p{Surrogate}/u.test(value)) throw new ValidationError(`${name} has a lone surrogate, which UTF-8 lacks`);
    this.#delimited(Buffer.from(value));
  }

  /** @param {string} text Writes a short text if it is ASCII, and returns whether it is. */
  #ascii(text) {
    this.#reserve(1 + text.length);
    const bytes = this.#bytes;
    let place = this.#place;
    bytes[place++] = text.length;
    for (let index = 0; index < text.length; index++) {
      const code = text.charCodeAt(index);
      if (code > 127) return false;
      bytes[place++] = code;
    }
    this.#place = place;
    return true;
  }

  /**
   * Leaves one byte for the length, and moves the message afterwards if its length needs more.
   * @param {Layout} layout
   * @param {Record<string, any>} message
   */
  #nested(layout, message) {
    const start = ++this.#place;
    this.#message(layout, message);
    const length = this.#place - start;
    if (length > 127) {
      const extraBytes = Math.floor((31 - Math.clz32(length)) / 7);
      this.#reserve(extraBytes);
      this.#bytes.copyWithin(start + extraBytes, start, this.#place);
    }
    this.#place = start - 1;
    this.#number(length);
    this.#place += length;
  }
}

class Reader {
  #bytes;
  #copies;
  #place = 0;

  /**
   * @param {Buffer} bytes
   * @param {boolean} copies Otherwise a field of bytes is a view of the input.
   */
  constructor(bytes, copies) {
    this.#bytes = bytes;
    this.#copies = copies;
  }

  /**
   * @param {Layout} layout
   * @param {number} end
   * @returns {any}
   */
  message(layout, end) {
    /** @type {Record<string, any>} */
    const message = {};
    while (this.#place < end) {
      const tag = this.#number();
      const field = layout.byTag[tag];
      if (!field) this.#skip(tag & 7);
      else if (field.isRepeated) (message[field.name] ??= []).push(this.#value(field));
      else message[field.name] = this.#value(field);
    }
    if (this.#place > end) throw new RangeError("a message is cut off");
    return message;
  }

  /** @param {Field} field */
  #value({ type, nested }) {
    if (type === "uint32") return this.#number();
    if (type === "bool") return this.#number() !== 0;
    if (type === "uint64") return this.#bigint();
    if (type === "int64") return BigInt.asIntN(64, this.#bigint());
    if (type === "fixed64") return this.#bytes.readBigUInt64LE((this.#place += 8) - 8);
    const length = this.#number();
    const start = this.#place;
    if (start + length > this.#bytes.length) throw new RangeError("a field is cut off");
    if (nested) return this.message(nested, start + length);
    this.#place += length;
    if (type === "string") return this.#bytes.toString("utf8", start, this.#place);
    if (!this.#copies) return this.#bytes.subarray(start, this.#place);
    // A cache or a watch may keep the value for long. A part of the input or of Node's pool would keep all of that.
    const copy = Buffer.allocUnsafeSlow(length);
    this.#bytes.copy(copy, 0, start, this.#place);
    return copy;
  }

  /** Reads a varint, which is exact up to 53 bits. */
  #number() {
    for (let value = 0, factor = 1; ; factor *= 128) {
      const byte = this.#bytes[this.#place++];
      if (byte === undefined) throw new RangeError("a number is cut off");
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }

  #bigint() {
    const start = this.#place;
    const rounded = this.#number();
    if (rounded <= Number.MAX_SAFE_INTEGER) return BigInt(rounded);
    let value = 0n;
    for (let place = this.#place - 1; place >= start; place--) value = (value << 7n) | BigInt(this.#bytes[place] & 127);
    return value;
  }

  /** @param {number} form */
  #skip(form) {
    const number = form === VARINT || form === DELIMITED ? this.#number() : 0;
    if (form !== VARINT) this.#place += form === DELIMITED ? number : form === FIXED32 ? 4 : 8;
  }
}

const writer = new Writer();

/** @type {(type: string, message: Record<string, any>) => Buffer} */
const encode = (type, message) => writer.encode(layouts[type], message);

/** @type {(method: string, request: Record<string, any>) => Buffer} */
const encodeRequest = (method, request) => writer.encode(/** @type {Layout} */ (requestLayouts.get(method)), request);

/** @type {(type: string, bytes: Buffer) => any} */
const decode = (type, bytes) => new Reader(bytes, true).message(layouts[type], bytes.length);

/** @type {(type: string, bytes: Buffer) => any} Its fields of bytes are views of the input; do not keep them. */
const decodeInPlace = (type, bytes) => new Reader(bytes, false).message(layouts[type], bytes.length);

module.exports = { decode, decodeInPlace, encode, encodeRequest };
