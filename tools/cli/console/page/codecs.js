// Converts keys and values between bytes and the formats that a user can choose.
// Kafka's serializers write numbers in big-endian order, and a UUID as its text.

/** @typedef {string | {base64: string} | null} Bytes As in `consume -f json`. */

/**
 * @typedef {object} Codec Both functions return undefined for input of another format.
 * @property {string} label
 * @property {string} takes Describes the texts that `write` accepts.
 * @property {(bytes: Uint8Array) => string | undefined} read
 * @property {(text: string) => Uint8Array | undefined} write
 */

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** @param {string} text */
export const fromText = text => new TextEncoder().encode(text);

/** @param {Uint8Array} bytes */
export const toText = bytes => new TextDecoder('utf-8', {ignoreBOM: true}).decode(bytes);

/** @param {string} hex */
export const fromHex = hex => Uint8Array.from(hex.match(/../g) ?? [], pair => parseInt(pair, 16));

/** @param {Uint8Array} bytes */
export const toHex = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('');

/** @param {Uint8Array} bytes */
export const toBase64 = bytes => btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''));

/** @param {NonNullable<Bytes>} bytes */
export function fromJson(bytes) {
  if (typeof bytes === 'string') return fromText(bytes);
  const raw = atob(bytes.base64);
  return new Uint8Array(raw.length).map((_, i) => raw.charCodeAt(i));
}

/** @param {string} name @param {number} bits @returns {Codec} */
const integer = (name, bits) => ({
  label: `${name} (${bits / 8} bytes)`,
  takes: `a whole number from ${-(1n << BigInt(bits - 1))} to ${(1n << BigInt(bits - 1)) - 1n}`,
  read: bytes => bytes.length === bits / 8 ? String(BigInt.asIntN(bits, BigInt('0x' + toHex(bytes)))) : undefined,
  write: text => /^[+-]?\d+$/.test(text) && BigInt.asIntN(bits, BigInt(text)) === BigInt(text) ?
    fromHex(BigInt.asUintN(bits, BigInt(text)).toString(16).padStart(bits / 4, '0')) : undefined,
});

/**
 * Rounds a float to the fewest digits that identify it, so that 0.1 is not shown as 0.10000000149011612.
 * @param {number} value
 */
const shortened = value => Array.from({length: 9}, (_, i) => Number(value.toPrecision(i + 1)))
  .find(each => Object.is(Math.fround(each), value)) ?? value;

/** @param {string} name @param {4 | 8} length @returns {Codec} */
const real = (name, length) => ({
  label: `${name} (${length} bytes)`,
  takes: `a number such as -1.5 or 2e10 that fits into ${length} bytes`,
  read(bytes) {
    if (bytes.length !== length) return undefined;
    const view = new DataView(bytes.buffer);
    const value = length === 4 ? shortened(view.getFloat32(0)) : view.getFloat64(0);
    return Object.is(value, -0) ? '-0' : String(value);
  },
  write(text) {
    const value = length === 4 ? Math.fround(Number(text)) : Number(text);
    if (!(isFinite(value) ? /^[\d.e+-]+$/i : /^(NaN|-?Infinity)$/).test(text)) return undefined;
    const view = new DataView(new ArrayBuffer(length));
    view[length === 4 ? 'setFloat32' : 'setFloat64'](0, value);
    return new Uint8Array(view.buffer);
  },
});

/** @type {Codec} */
const hex = {
  label: 'Hex',
  takes: 'two hexadecimal digits for each byte, such as 00 ff',
  read: toHex,
  write(text) {
    const digits = text.replace(/^0x|\s/g, '');
    return digits.length % 2 || /[^\da-f]/i.test(digits) ? undefined : fromHex(digits);
  },
};

/** @type {Codec} */
const uuid = {
  label: 'UUID',
  takes: 'a UUID such as 123e4567-e89b-12d3-a456-426614174000',
  read: bytes => bytes.length === 16 ? toHex(bytes).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-') :
    UUID.exec(toText(bytes))?.[0],
  write: text => UUID.test(text) ? fromHex(text.replaceAll('-', '')) : undefined,
};

export const CODECS = new Map(Object.entries({
  hex, short: integer('Short', 16), integer: integer('Integer', 32), long: integer('Long', 64),
  float: real('Float', 4), double: real('Double', 8), uuid,
}));

/**
 * Throws an error for the user if the text does not have the format.
 * @param {Codec} codec @param {string} text
 */
export function encode(codec, text) {
  const bytes = codec.write(text.trim());
  if (bytes) return bytes;
  throw {message: `"${text.slice(0, 80)}" does not have the format ${codec.label}`, hint: `enter ${codec.takes}, or choose another format`};
}

/**
 * Returns in hex each form in which a key may be stored, or undefined if the key is plain text.
 * @param {string} format @param {string} text
 */
export function storedForms(format, text) {
  const codec = CODECS.get(format);
  const texts = codec === uuid ? new Set([text, text.toLowerCase(), text.toUpperCase()]) : [];
  return codec && [encode(codec, text), ...[...texts].map(each => fromText(each.trim()))].map(toHex);
}
