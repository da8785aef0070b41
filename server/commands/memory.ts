/** MEMORY: how much memory the server and its keys take, and what may be wrong with it. */
import { type Command, command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { NONE } from '../../datatypes/store/arena.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { integer, key, keyArg } from '../../protocol/spec.js';
import { allocatorReport, memoryReport } from '../info/memory-doctor.js';
import { type MemoryFields, memoryStats } from '../info/memory-stats.js';
import type { ServerCall } from '../server.js';

const TIPS = [
  'nondeterministic_output',
  'request_policy:all_shards',
  'response_policy:special',
] as const;
/** Number of elements that MEMORY USAGE measures by default. */
const DEFAULT_SAMPLES = 5;

const doctor = command(
  {
    name: 'memory|doctor',
    group: 'server',
    since: '4.0.0',
    arity: 2,
    flags: [],
    tips: TIPS,
    complexity: 'O(1)',
    summary: "Diagnoses problems with the server's memory usage.",
  },
  (call: ServerCall) => call.reply.verbatim('txt', memoryReport(call.server)),
);

const HELP = [
  'DOCTOR',
  '    Check the use of memory, and give advice.',
  'MALLOC-STATS',
  "    List the arena's pages by the size of their blocks.",
  'PURGE',
  '    Give empty pages back to the system, and compact the others.',
  'STATS',
  '    Break down the used memory by purpose.',
  'USAGE <key> [SAMPLES <count>]',
  '    Estimate the bytes that a key takes with its value, from <count> elements:',
  '    5 by default, all for 0.',
];

const help = command(
  {
    name: 'memory|help',
    group: 'server',
    since: '4.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of MEMORY.',
  },
  (call) => replyHelp(call, 'MEMORY', HELP),
);

const mallocStats = command(
  {
    name: 'memory|malloc-stats',
    group: 'server',
    since: '4.0.0',
    arity: 2,
    flags: ['loading'],
    tips: TIPS,
    complexity: 'O(N) for N pages of the arena.',
    summary: "Reports the allocator's memory usage by block size.",
  },
  (call: ServerCall) => call.reply.verbatim('txt', allocatorReport(call.server.context.arena)),
);

const purge = command(
  {
    name: 'memory|purge',
    group: 'server',
    since: '4.0.0',
    arity: 2,
    flags: ['loading'],
    tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    complexity: 'O(N) for N pages of the arena.',
    summary: 'Returns unused memory to the operating system.',
  },
  (call: ServerCall) => {
    call.keyspace.lazyFree.drain();
    call.server.garbage.purge();
    // Pages that are nearly empty are released later, after their values have moved to other pages.
    call.server.defragmentation.start();
    call.reply.ok();
  },
);

const stats = command(
  {
    name: 'memory|stats',
    group: 'server',
    since: '4.0.0',
    arity: 2,
    flags: [],
    tips: TIPS,
    complexity: 'O(1)',
    summary: 'Reports how much memory each part of the server uses.',
  },
  (call: ServerCall) => replyFields(call, memoryStats(call.server)),
);

const usage = command(
  {
    name: 'memory|usage',
    group: 'server',
    since: '4.0.0',
    arity: -3,
    flags: ['readonly'],
    keys: [key(2, ['RO'])],
    args: [keyArg(), integer('count', { token: 'SAMPLES', optional: true })],
    complexity: 'O(N) for N sampled elements.',
    summary: 'Returns how many bytes a key and its value use.',
  },
  (call: ServerCall) => {
    const samples = readSamples(call);
    const ref = call.db.peek(call.buffer, call.start(2), call.end(2));
    if (ref === NONE) return call.reply.nil();
    call.reply.integer(call.keyspace.entryBytes(ref, samples));
  },
);

/** Reads `[SAMPLES count]...`; a count of 0 means all elements. @throws {Refusal} SYNTAX_ERROR or NOT_AN_INTEGER. */
function readSamples(call: ServerCall): number {
  let samples = DEFAULT_SAMPLES;
  for (let i = 3; i < call.argc; i += 2) {
    if (!call.is(i, 'samples') || i + 1 >= call.argc) throw SYNTAX_ERROR;
    samples = Number(call.bigint(i + 1));
    if (samples < 0) throw SYNTAX_ERROR;
  }
  return samples;
}

/** Writes fields as a map; a ratio is a double. */
function replyFields({ reply }: ServerCall, fields: MemoryFields): void {
  reply.map(fields.length);
  for (const [name, value] of fields) {
    reply.text(name);
    if (typeof value === 'number') reply.integer(value);
    else if ('ratio' in value) reply.double(value.ratio);
    else {
      reply.map(value.fields.length);
      for (const [inner, bytes] of value.fields) {
        reply.text(inner);
        reply.integer(bytes);
      }
    }
  }
}

export const memory: Command = container(
  {
    name: 'memory',
    group: 'server',
    since: '4.0.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that inspect and release memory.',
  },
  [doctor, help, mallocStats, purge, stats, usage],
);
