// Converts between text and the forms in which the key-value routes send keys and values.

/** @param {string} base64 */
export const bytesOf = (base64) =>
  Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));

/**
 * The text's UTF-8, with one character per byte.
 * @param {string} text
 */
export const byteStringOf = (text) =>
  Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");

/** @param {string} text */
export const base64Of = (text) => btoa(byteStringOf(text));

/**
 * Null when the bytes are not text.
 * @param {Uint8Array<ArrayBuffer>} value
 */
export function textOf(value) {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(value);
  } catch {
    return null;
  }
}

/** @param {string} key percent-encoded; it stays so if it is not text */
export function nameOf(key) {
  try {
    return decodeURIComponent(key);
  } catch {
    return key;
  }
}
