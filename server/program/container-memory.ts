/** Fits the standalone server into its container: sizes its reserves, and warns of a `maxmemory` that is too high. */
import { readFileSync } from 'node:fs';
import { formatBytesHuman } from '../../protocol/bytes/memory-sizes.js';
import { nodeCount } from '../config/parameters/memory-share.js';
import type { Server } from '../server.js';
import { SMALL_SHARE_BYTES } from './v8-flags.js';

const MIB = 1024 * 1024;
/** The supervisor of `--shards`. */
const SUPERVISOR_BYTES = 16 * MIB;
/** What compiled code, V8's heap and buffers add to a thread after startup, with the flags for a small share and without. */
const SMALL_GROWTH_BYTES = 10 * MIB;
const GROWTH_BYTES = 32 * MIB;
/** The arena's pages take this multiple of `maxmemory`, with their gaps and the empty ones. */
const PAGES_FACTOR = 1.08;
/** An advised value leaves this much more, for values of many sizes: each size has a page that is partly used. */
const ADVICE_MARGIN_BYTES = 12 * MIB;
/** Without `maxmemory`, the data is assumed to take this share of what fits. */
const USUAL_FILL = 0.8;
/** Each reserve may take this share of the room that `maxmemory` leaves, and at least that share of the limit. */
const RESERVE_OF_ROOM = 1 / 4;
const RESERVE_OF_LIMIT = 1 / 128;

/** The memory of this process that the kernel cannot drop and read from a file again. */
function anonymousBytes(): number {
  try {
    return (
      Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? 0) *
      1024
    );
  } catch {
    return 0;
  }
}

export function isMemoryShort({ memoryUsage }: Server): boolean {
  return (memoryUsage.containerLimitBytes || Infinity) / nodeCount() < SMALL_SHARE_BYTES;
}

/** Call it when the modules and threads have started, and before data is loaded. */
export function fitContainer({ context, maxmemory, memoryUsage }: Server): void {
  const { arena, config, log } = context;
  const startupBytes = anonymousBytes();
  const nodes = nodeCount();
  const adjust = (): void => {
    const limit = memoryUsage.containerLimitBytes;
    arena.pool.reserveBytes = Infinity;
    if (limit === 0) return;
    const { ioThreads, maxmemory: wanted } = config.values;
    const share = (limit - (config.isShardNode ? SUPERVISOR_BYTES : 0)) / nodes;
    const growth = limit / nodes < SMALL_SHARE_BYTES ? SMALL_GROWTH_BYTES : GROWTH_BYTES;
    const nodeBytes = startupBytes + growth + (ioThreads - 1) * SMALL_GROWTH_BYTES;
    const most = (share - nodeBytes) / PAGES_FACTOR;
    const room = most - (wanted || most * USUAL_FILL);
    arena.pool.reserveBytes = Math.max(room * RESERVE_OF_ROOM, share * RESERVE_OF_LIMIT);
    const ofLimit = `the container's memory limit of ${formatBytesHuman(limit)}`;
    const advice = adviceFor(most, nodes);
    if (wanted === 0) log.notice(`No maxmemory keeps the data within ${ofLimit}. ${advice}`);
    else if (wanted > most) {
      const each = nodes > 1 ? ` for each of ${nodes} nodes` : '';
      log.warning(
        `WARNING: maxmemory (${formatBytesHuman(wanted)}${each}) leaves too little room in ${ofLimit}: ` +
          `Node itself needs about ${Math.round(nodeBytes / MIB)}M${each}, so the kernel may kill the server. ${advice}`,
      );
    }
  };
  maxmemory.onChange = adjust;
  adjust();
}

function adviceFor(mostBytes: number, nodes: number): string {
  const megabytes = Math.floor(Math.max(mostBytes - ADVICE_MARGIN_BYTES, mostBytes / 2) / MIB);
  if (megabytes < 2)
    return `No value fits: raise the limit${nodes > 1 ? ', or start fewer nodes' : ''}.`;
  const advice = `Set maxmemory to ${megabytes * nodes}mb or less`;
  return nodes > 1
    ? `${advice} at startup, or to ${megabytes}mb with CONFIG SET on each node.`
    : `${advice}.`;
}
