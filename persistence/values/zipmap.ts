/** Zipmaps: the encoding of small hashes in the oldest RDB files. They are only read. */

const END = 255;
const LONG_LENGTH = 254;

/** The fields and values of a zipmap in turn; null when the bytes are invalid. */
export function readZipmap(bytes: Uint8Array): Uint8Array[] | null {
  const { length } = bytes;
  if (length < 2 || bytes[length - 1] !== END) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  const elements: Uint8Array[] = [];
  let at = 1;
  while (at < length - 1) {
    const isValue = elements.length % 2 === 1;
    const isLong = bytes[at] === LONG_LENGTH;
    const headBytes = (isLong ? 5 : 1) + (isValue ? 1 : 0);
    if (at + headBytes > length - 1 || bytes[at] === END) return null;
    const size = isLong ? view.getUint32(at + 1, true) : (bytes[at] as number);
    // Valkey, too, refuses a short length in the long form.
    if (isLong && size < LONG_LENGTH) return null;
    // The length of a value is followed by the number of unused bytes after it.
    const unused = isValue ? (bytes[at + headBytes - 1] as number) : 0;
    const start = at + headBytes;
    if (start + size + unused > length - 1) return null;
    elements.push(bytes.subarray(start, start + size));
    at = start + size + unused;
  }
  return elements.length % 2 === 0 ? elements : null;
}
