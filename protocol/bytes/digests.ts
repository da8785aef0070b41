/** Cryptographic hashes of short inputs. */
import * as crypto from 'node:crypto';

/** `hash` takes a sixth of the time of `createHash`, but Node has it only since 20.12. */
export const digestText: (
  algorithm: 'sha1' | 'sha256',
  bytes: Uint8Array,
  encoding: 'binary' | 'hex',
) => string =
  typeof crypto.hash === 'function'
    ? crypto.hash
    : (algorithm, bytes, encoding) => crypto.createHash(algorithm).update(bytes).digest(encoding);
