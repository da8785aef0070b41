/** Parameters of snapshots and of the append-only file. */

import { fileName } from './checks.js';
import { savePoints } from './composite.js';
import { INT_MAX, INT_MIN, LONG_MAX } from './parameter.js';
import { bool, integer, memory, oneOf, text } from './types.js';

export const persistence = {
  'key-load-delay': integer(INT_MIN, INT_MAX, 0, { hidden: true }),
  'loading-process-events-interval-bytes': integer(1024, INT_MAX, 2_097_152, { hidden: true }),
  rdbcompression: oneOf(['no', 'yes', 'lzf', 'lz4', 'zstd'], 'yes'),
  'rdb-version-check': oneOf(['strict', 'relaxed'], 'strict'),
  save: savePoints('3600 1 300 100 60 10000'),
  dbfilename: text('dump.rdb', { protected: true }, fileName('dbfilename')),
  rdbchecksum: bool(true, { immutable: true }),
  'rdb-save-incremental-fsync': bool(true),
  'rdb-key-save-delay': integer(INT_MIN, INT_MAX, 0, { hidden: true }),
  'stop-writes-on-bgsave-error': bool(true),

  appendonly: bool(false, { denyLoading: true }),
  appendfilename: text('appendonly.aof', { immutable: true }, fileName('appendfilename')),
  appenddirname: text('appendonlydir', { immutable: true }, fileName('appenddirname', 'dirname')),
  appendfsync: oneOf(['everysec', 'always', 'no'], 'everysec'),
  'no-appendfsync-on-rewrite': bool(false),
  'auto-aof-rewrite-percentage': integer(0, INT_MAX, 100),
  'auto-aof-rewrite-min-size': memory(0, LONG_MAX, 67_108_864),
  'aof-load-truncated': bool(true),
  'aof-load-skip-errors': bool(false, { since: 'valkey-ts' }),
  'aof-rewrite-incremental-fsync': bool(true),
  'aof-timestamp-enabled': bool(false),
  'aof-use-rdb-preamble': bool(true),
  'aof-disable-auto-gc': bool(false, { hidden: true }),

  'rdb-del-sync-files': bool(false),
} as const;
