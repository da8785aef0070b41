/** LATENCY: events that exceeded `latency-monitor-threshold`, and how long the calls of each command take. */
import { type Command, command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { noLatencySamples } from '../../protocol/refusals/server.js';
import { text } from '../../protocol/spec.js';
import type { CommandEntry } from '../command-table/table.js';
import { latencyReport } from '../info/latency-doctor.js';
import { latencyGraph } from '../info/latency-graph.js';
import type { ServerCall } from '../server.js';

const SHARED = { group: 'server', since: '2.8.13', complexity: 'O(1)' } as const;
const ADMIN = {
  ...SHARED,
  flags: ['admin', 'loading', 'noscript', 'stale'],
  acl: ['dangerous'],
} as const;
const TIPS = [
  'nondeterministic_output',
  'request_policy:all_nodes',
  'response_policy:special',
] as const;

const doctor = command(
  {
    ...ADMIN,
    name: 'latency|doctor',
    arity: 2,
    tips: TIPS,
    summary: 'Describes latency spikes and gives advice.',
  },
  (call: ServerCall) => {
    const { latency, config } = call.server.context;
    call.reply.verbatim('txt', latencyReport(latency.events, config.values));
  },
);

const graph = command(
  {
    ...ADMIN,
    name: 'latency|graph',
    arity: 3,
    tips: TIPS,
    args: [text('event')],
    summary: "Plots an event's latency samples as text.",
  },
  (call: ServerCall) => {
    const name = call.text(2);
    const event = call.server.context.latency.events.get(name);
    if (!event) throw noLatencySamples(name);
    const nowSeconds = Math.floor(call.clock.now() / 1000);
    call.reply.verbatim('txt', latencyGraph(name, event, nowSeconds));
  },
);

const history = command(
  {
    ...ADMIN,
    name: 'latency|history',
    arity: 3,
    tips: TIPS,
    args: [text('event')],
    summary: "Returns an event's latency samples.",
  },
  (call: ServerCall) => {
    const samples = call.server.context.latency.events.get(call.text(2))?.samples.toArray() ?? [];
    call.reply.array(samples.length);
    for (const { atSeconds, ms } of samples) {
      call.reply.array(2);
      call.reply.integer(atSeconds);
      call.reply.integer(ms);
    }
  },
);

const latest = command(
  {
    ...ADMIN,
    name: 'latency|latest',
    arity: 2,
    tips: TIPS,
    summary: "Returns each event's most recent latency sample.",
  },
  (call: ServerCall) => {
    const { events } = call.server.context.latency;
    call.reply.array(events.size);
    for (const [name, event] of events) {
      const last = event.samples.peekBack();
      call.reply.array(6);
      call.reply.text(name);
      call.reply.integer(last?.atSeconds ?? 0);
      call.reply.integer(last?.ms ?? 0);
      call.reply.integer(event.worstMs);
      call.reply.integer(event.sumMs);
      call.reply.integer(event.count);
    }
  },
);

const reset = command(
  {
    ...ADMIN,
    name: 'latency|reset',
    arity: -2,
    tips: ['request_policy:all_nodes', 'response_policy:agg_sum'],
    args: [text('event', { optional: true, multiple: true })],
    summary: 'Clears the latency samples of the given events, or of all events.',
  },
  (call: ServerCall) => {
    const { latency } = call.server.context;
    let count = call.argc === 2 ? latency.reset() : 0;
    for (const name of call.textsFrom(2)) count += latency.reset(name);
    call.reply.integer(count);
  },
);

const histogram = command(
  {
    ...ADMIN,
    name: 'latency|histogram',
    since: '7.0.0',
    arity: -2,
    tips: TIPS,
    args: [text('command', { optional: true, multiple: true })],
    complexity: 'O(N) for N commands in the reply.',
    summary: 'Returns a latency histogram for each command.',
  },
  (call: ServerCall) => {
    const { commands } = call.server;
    let named: readonly CommandEntry[] = commands.all;
    if (call.argc > 2) {
      const names = call.textsFrom(2);
      named = names.map((name) => commands.named(name)).filter((entry) => entry !== undefined);
    }
    const measured = named.flatMap(withSubcommands).filter(({ latency }) => latency !== null);
    call.reply.map(measured.length);
    for (const entry of measured) replyHistogram(call, entry);
  },
);

function withSubcommands(entry: CommandEntry): CommandEntry[] {
  return [entry, ...(entry.subcommands?.all ?? [])];
}

function replyHistogram({ reply }: ServerCall, entry: CommandEntry): void {
  const buckets = entry.latency?.buckets() ?? [];
  reply.text(entry.fullName);
  reply.map(2);
  reply.text('calls');
  reply.integer(buckets.at(-1)?.count ?? 0);
  reply.text('histogram_usec');
  reply.map(buckets.length);
  for (const { usec, count } of buckets) {
    reply.integer(usec);
    reply.integer(count);
  }
}

const help = command(
  {
    ...SHARED,
    name: 'latency|help',
    arity: 2,
    flags: ['loading', 'stale'],
    summary: 'Lists the subcommands of LATENCY.',
  },
  (call) =>
    replyHelp(call, 'LATENCY', [
      'DOCTOR',
      '    Sum up the spikes in words, with advice.',
      'GRAPH <event>',
      "    Draw an event's spikes as a chart in text.",
      'HISTORY <event>',
      "    List an event's spikes, each with its time and duration.",
      'LATEST',
      '    List the last and the worst spike of each event.',
      'RESET [<event> ...]',
      '    Forget the spikes of these events, or of all.',
      'HISTOGRAM [COMMAND ...]',
      '    Show how many calls of each command took up to 1, 2, 4, 8 ... microseconds.',
      '    Without names: for every command that was called.',
    ]),
);

const latency = container(
  {
    ...SHARED,
    name: 'latency',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands for latency monitoring.',
  },
  [doctor, graph, help, histogram, history, latest, reset],
);

export const LATENCY_COMMANDS: readonly Command[] = [latency];
