/**
 * V8's flags for the standalone server. They wait until the server runs: once a flag has changed, V8 rejects all compiled
 * code that was kept, also that of Node itself.
 */
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';
import { containerLimit } from '../../runtime/cgroup.js';
import { shareOf } from '../../server/config/parameters/memory-share.js';

const MIB = 1024 * 1024;
/** A server with less of its container's memory than this gives up some speed to save about 10 MB. */
const SMALL_SHARE_BYTES = 512 * MIB;
/** From this share on, the largest young generation that V8 chooses does no harm. */
const LARGE_SHARE_BYTES = 2048 * MIB;

/**
 * A request passes through many small functions, so V8 may inline more of them than by default. Do not add
 * `--max-inlined-bytecode-size`: V8 aborts the process if `withStartupFlags` lowers that while a function is being compiled.
 */
const FAST = [
  '--max-inlined-bytecode-size-cumulative=3000',
  '--reserve-inline-budget-scale-factor=3',
];
/** `malloc` keeps the peak memory of each compiler thread, which grows with inlining and with a second compiler. */
const SMALL = ['--max-inlined-bytecode-size-cumulative=200', '--no-maglev', '--optimize-for-size'];
/** The sizes of the generations are fixed when Node starts, but how fast they grow is not. */
const SLOW_GROWTH = ['--semi-space-growth-factor=1', '--heap-growing-percent=30'];
/** V8's own values for `FAST` and `SLOW_GROWTH`. It has no function that reads a flag. */
const DEFAULTS = [
  '--max-inlined-bytecode-size-cumulative=920',
  '--reserve-inline-budget-scale-factor=1.2',
  '--semi-space-growth-factor=2',
  '--heap-growing-percent=0',
];

/** Infinite outside a container, where the machine's memory is not the server's to plan with. */
const containerShare = (limit: number): number => (limit === 0 ? Infinity : shareOf(limit));

/** What `setServingFlags` has set, and V8's hash of the flags before that. Other runtimes may have no such hash. */
const changed = { flags: [] as string[], tagBefore: 0 };

export function setServingFlags(): void {
  const share = containerShare(containerLimit());
  // Node sizes the generations by the limit of its own group, which may be missing or serve several nodes.
  const seenByNode = () => process.constrainedMemory() || Infinity;
  const growsTooFar =
    share < SMALL_SHARE_BYTES || (share < LARGE_SHARE_BYTES && seenByNode() > share);
  const flags = [
    ...(share < SMALL_SHARE_BYTES ? SMALL : FAST),
    ...(growsTooFar ? SLOW_GROWTH : []),
  ];
  if (!process.versions.bun && !process.versions.deno)
    Object.assign(changed, { flags, tagBefore: cachedDataVersionTag() });
  for (const flag of flags) setFlagsFromString(flag);
}

/** For writing a code cache that a startup accepts. Skips `work` if memory is short, or the flags had other values. */
export function withStartupFlags(work: () => void): void {
  if (!FAST.every((flag) => changed.flags.includes(flag))) return;
  const names = changed.flags.map((flag) => flag.split('=')[0]);
  for (const flag of DEFAULTS) if (names.includes(flag.split('=')[0])) setFlagsFromString(flag);
  if (cachedDataVersionTag() === changed.tagBefore) work();
  for (const flag of changed.flags) setFlagsFromString(flag);
}
