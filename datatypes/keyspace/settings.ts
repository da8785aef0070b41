/**
 * The settings that the keyspace and its commands use. They can change at any time, so do not keep copies. Their
 * defaults are in server/config/parameters/.
 */
export interface KeyspaceSettings {
  /** In bytes; 0 for no limit. */
  readonly maxmemory: number;
  readonly maxmemoryPolicy: string;
  /** The maximum length of a string, in bytes. */
  readonly protoMaxBulkLen: number;
  /** In bytes; 0 turns the memos off. */
  readonly replyMemosMaxSize: number;
  readonly lazyfreeLazyEviction: boolean;
  readonly lazyfreeLazyExpire: boolean;
  readonly lazyfreeLazyServerDel: boolean;
  readonly lazyfreeLazyUserDel: boolean;
  readonly lazyfreeLazyUserFlush: boolean;
  readonly clusterEnabled: boolean;
  /** Limits for the compact encodings: number of elements, and length of an element in bytes. */
  readonly hashMaxListpackEntries: number;
  readonly hashMaxListpackValue: number;
  readonly setMaxIntsetEntries: number;
  readonly setMaxListpackEntries: number;
  readonly setMaxListpackValue: number;
  readonly zsetMaxListpackEntries: number;
  readonly zsetMaxListpackValue: number;
  /** Elements per quicklist node. Negative values limit its size instead, from -1 for 4 KiB to -5 for 64 KiB. */
  readonly listMaxListpackSize: number;
  /** Number of quicklist nodes at each end that are not compressed. 0 turns compression off. */
  readonly listCompressDepth: number;
  readonly streamNodeMaxBytes: number;
  readonly streamNodeMaxEntries: number;
  readonly hllSparseMaxBytes: number;
  /** Anything but `no` stands for LZF. */
  readonly rdbcompression: 'no' | 'yes' | 'lzf' | 'lz4' | 'zstd';
  readonly rdbVersionCheck: 'strict' | 'relaxed';
}
