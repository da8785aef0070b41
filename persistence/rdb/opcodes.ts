/** The parts of an RDB file other than values: its header and opcodes. */

/** Opcodes, each of which begins a part. A smaller byte is the type of a value and begins a key. */
export const Opcode = {
  slotImport: 243,
  slotInfo: 244,
  /** A function library. */
  function2: 245,
  functionPreview: 246,
  moduleAux: 247,
  /** Idle time of the next key, in seconds. */
  idle: 248,
  /** Access frequency of the next key. */
  frequency: 249,
  aux: 250,
  resizeDatabase: 251,
  /** Expire time of the next key: ms since 1970. */
  expireAtMs: 252,
  /** The expire time of the next key, in seconds. */
  expireAtSeconds: 253,
  selectDatabase: 254,
  end: 255,
} as const;

/** Size of the header: a name and the digits of the version. */
export const HEAD_BYTES = 9;
/** The name in the header of files from version 80 on, and of older ones. */
export const MAGIC = 'VALKEY';
export const OLD_MAGIC = 'REDIS';
/** The first version whose files end with a checksum. */
export const CHECKSUM_SINCE = 5;
