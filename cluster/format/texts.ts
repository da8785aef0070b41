/** Texts that nodes tell each other and keep in nodes.conf. One character stands for one byte. */
import { ID_BYTES } from './packet-layout.js';

const [ZERO, NINE, A, Z] = [0x30, 0x39, 0x61, 0x7a];

/** Whether a node id, or that of a shard, stands at `at`: 40 digits or small letters. */
export function isNodeId(bytes: Uint8Array, at: number): boolean {
  for (let i = at; i < at + ID_BYTES; i++) {
    const byte = bytes[i] ?? 0;
    if (!((byte >= ZERO && byte <= NINE) || (byte >= A && byte <= Z))) return false;
  }
  return true;
}

export function isNodeIdText(text: string): boolean {
  return /^[0-9a-z]{40}$/.test(text);
}

/** The length of the text in `bytes[at, end)`: up to a zero byte, or all of it. */
export function textLength(bytes: Uint8Array, at: number, end: number): number {
  let length = 0;
  while (at + length < end && bytes[at + length] !== 0) length++;
  return length;
}

/** Nothing up to the comma, and no character that has a meaning in nodes.conf. */
const PLAIN_TEXT = /^[^\0-,;<=>?@[\\\]^{|}~\x7f]*$/;

/** Whether nodes.conf can hold a text as the value of a name. */
export function isPlainText(text: string): boolean {
  return PLAIN_TEXT.test(text);
}
