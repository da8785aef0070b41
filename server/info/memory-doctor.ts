/** The reports of MEMORY DOCTOR and MEMORY MALLOC-STATS. */
import type { Arena } from '../../datatypes/store/arena.js';
import type { Server } from '../server.js';
import { allocatorFigures } from './allocator.js';
import { ratioOf } from './memory-stats.js';

const MIB = 1024 * 1024;
/** With less memory than this in use, ratios mean nothing. */
const MIN_USED_BYTES = 5 * MIB;
/** Less unused memory than this is not reported. */
const MIN_UNUSED_BYTES = 10 * MIB;
const LARGE_CLIENT_BYTES = 200 * 1024;

const TOO_LITTLE_USED = 'Less than 5 MB are in use: too little for a diagnosis.\n';
const NO_ISSUE = 'No memory problem was found.\n';
const OPENING = 'These memory problems were found:\n\n';

interface Issue {
  readonly title: string;
  readonly advice: string;
  applies(server: Server): boolean;
}

const ISSUES: readonly Issue[] = [
  {
    title: 'Peak memory',
    advice:
      'There was a time when this instance used more than one and a half times what it uses now. Pages that were filled then may still be held, which makes the fragmentation look bad and does no harm: new data fills them first. MEMORY PURGE gives empty ones back to the system.',
    applies: ({ memoryUsage }) => memoryUsage.peakBytes / memoryUsage.usedBytes > 1.5,
  },
  {
    title: 'High total RSS',
    advice:
      'The process takes up more than 1.4 times the memory that is in use. After a peak that is to be expected (see whether one is reported above). Otherwise look at the entries below: they tell whether pages are badly filled or the rest of the process is large.',
    applies: ({ context: { arena }, memoryUsage }) => {
      const usage = memoryUsage.report();
      const { allocated } = allocatorFigures(arena, usage);
      return (
        ratioOf(usage.rssBytes, allocated) > 1.4 && usage.rssBytes - allocated > MIN_UNUSED_BYTES
      );
    },
  },
  {
    title: 'High allocator fragmentation',
    advice:
      'Pages hold more than 1.1 times what is stored in them: many blocks were given back, but hardly any page became empty. New values of the same sizes use the gaps. To have what is left moved together, use MEMORY PURGE once, or set activedefrag.',
    applies: ({ context: { arena } }) =>
      ratioOf(arena.reservedBytes, arena.usedBytes) > 1.1 &&
      arena.reservedBytes - arena.usedBytes > MIN_UNUSED_BYTES,
  },
  {
    title: 'High allocator RSS overhead',
    advice:
      'More than a tenth of what is held are empty pages kept for the next need. MEMORY PURGE gives them back to the system.',
    applies: ({ context: { arena } }) =>
      arena.pool.spareBytes > arena.reservedBytes * 0.1 && arena.pool.spareBytes > MIN_UNUSED_BYTES,
  },
  {
    title: 'High process RSS overhead',
    advice:
      'The process takes up more than 1.1 times what is held for data. The rest belongs to the runtime, to scripts and to modules.',
    applies: ({ context: { arena }, memoryUsage }) => {
      const held = arena.reservedBytes + arena.pool.spareBytes;
      return ratioOf(memoryUsage.rssBytes, held) > 1.1 && memoryUsage.rssBytes - held > 100 * MIB;
    },
  },
  {
    title: 'Big client buffers',
    advice:
      'Clients hold more than 200 KiB each on average: requests longer than that are on their way in, or replies on their way out are not read fast enough. CLIENT LIST tells which clients they are.',
    applies: ({ memoryUsage, clients }) =>
      clients.size > 0 && memoryUsage.clientsBytes / clients.size > LARGE_CLIENT_BYTES,
  },
];

/** The report of MEMORY DOCTOR. */
export function memoryReport(server: Server): string {
  if (server.memoryUsage.usedBytes < MIN_USED_BYTES) return TOO_LITTLE_USED;
  const found = ISSUES.filter((issue) => issue.applies(server));
  if (found.length === 0) return NO_ISSUE;
  return OPENING + found.map(({ title, advice }) => ` * ${title}: ${advice}\n\n`).join('');
}

/** The report of MEMORY MALLOC-STATS: the arena's pages by the size of their blocks. */
export function allocatorReport(arena: Arena): string {
  const lines = [
    '___ Begin arena statistics ___',
    `Bytes allocated: ${arena.usedBytes}, active: ${arena.reservedBytes}, spare: ${arena.pool.spareBytes}, blocks: ${arena.liveBlocks}`,
    'size       pages      blocks     held',
  ];
  for (const { blockBytes, pages, liveBlocks, reservedBytes } of arena.classes()) {
    if (pages === 0) continue;
    const cells = [blockBytes === 0 ? 'larger' : blockBytes, pages, liveBlocks, reservedBytes];
    lines.push(
      cells
        .map((cell) => String(cell).padEnd(10))
        .join(' ')
        .trimEnd(),
    );
  }
  lines.push('--- End arena statistics ---', '');
  return lines.join('\n');
}
