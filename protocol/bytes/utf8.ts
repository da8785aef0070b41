/** Decodes UTF-8 in Node and in a browser, where the console reads replies. */
import { bufferOver } from './bytes.js';

/** `Buffer` is preferred: it is faster, and jest's jsdom environment has no `TextDecoder`. */
const TEXT_DECODER =
  typeof Buffer === 'undefined' ? new TextDecoder('utf-8', { ignoreBOM: true }) : null;

export function utf8Text(bytes: Uint8Array, start = 0, end = bytes.length): string {
  if (TEXT_DECODER !== null) return TEXT_DECODER.decode(bytes.subarray(start, end));
  return bufferOver(bytes).toString('utf8', start, end);
}
