// Converts between a program's values and the bytes of a bucket. A cache keeps only the bytes.
const { util } = require("../builtins.js");
const { ValidationError } = require("./errors.js");
const { dataOf } = require("./values.js");

/**
 * @typedef {object} Format
 * @property {(value: unknown) => Buffer} write
 * @property {(key: string, bytes: Buffer) => any} read
 */

/** @type {Format} */
const BYTES = { write: dataOf, read: (_, bytes) => bytes };

/**
 * @param {string} bucket
 * @param {import("./index").Codec<any> | undefined} codec
 * @returns {Format}
 */
function formatOf(bucket, codec) {
  if (codec === undefined) return BYTES;
  if (typeof codec?.stringify !== "function" || typeof codec.parse !== "function") {
    throw new TypeError("A codec has the functions stringify and parse, as JSON does.");
  }
  const decoder = new util.TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  return {
    write(value) {
      const text = codec.stringify(value);
      if (typeof text === "string") return dataOf(text);
      throw new TypeError(`The codec has no text for ${util.inspect(value)}.`);
    },
    read(key, bytes) {
      try {
        return codec.parse(decoder.decode(bytes));
      } catch (cause) {
        const subject = `bucket ${bucket}: the codec cannot read the value of the key ${JSON.stringify(key)}`;
        throw new ValidationError(`${subject} (${cause}); open the bucket without a codec to read it`, { cause });
      }
    },
  };
}

/**
 * Replaces the bytes of an entry that belongs to the caller.
 * @type {(format: Format, key: string, entry: any) => any}
 */
function readEntry(format, key, entry) {
  if (entry) entry.value = format.read(key, entry.value);
  return entry;
}

module.exports = { BYTES, formatOf, readEntry };
