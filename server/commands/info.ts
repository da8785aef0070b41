/** INFO, ROLE, TIME and LOLWUT. */
import { type Command, command } from '../../datatypes/command/command.js';
import { integer, text } from '../../protocol/spec.js';
import { lolwutText } from '../info/lolwut.js';
import { infoText } from '../info/text.js';
import type { ServerCall } from '../server.js';

const info = command(
  {
    name: 'info',
    group: 'server',
    since: '1.0.0',
    arity: -1,
    flags: ['loading', 'stale'],
    acl: ['dangerous'],
    tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
    args: [text('section', { optional: true, multiple: true })],
    complexity: 'O(1)',
    changes: [{ since: '7.0.0', form: { title: 'with several sections', repeats: 'section' } }],
    summary: "Reports the server's state and statistics, by section.",
  },
  (call: ServerCall) => {
    const names = call.textsFrom(1);
    call.reply.verbatim('txt', call.server.context.emulation.info(infoText(call.server, names)));
  },
);

const time = command(
  {
    name: 'time',
    group: 'server',
    since: '2.6.0',
    arity: 1,
    flags: ['fast', 'loading', 'stale'],
    tips: ['nondeterministic_output'],
    complexity: 'O(1)',
    summary: 'Returns the current Unix timestamp as seconds and microseconds.',
  },
  (call: ServerCall) => {
    const { micros } = call.server.unitTime;
    call.reply.array(2);
    call.reply.bulkInteger(Math.floor(micros / 1_000_000));
    call.reply.bulkInteger(micros % 1_000_000);
  },
);

const lolwut = command(
  {
    name: 'lolwut',
    group: 'server',
    since: '5.0.0',
    arity: -1,
    flags: ['fast', 'readonly'],
    args: [integer('version', { token: 'VERSION', optional: true })],
    complexity: '',
    summary: 'Draws text art, followed by the server version.',
  },
  (call: ServerCall) => call.reply.verbatim('txt', lolwutText(call)),
);

export const INFO_COMMANDS: readonly Command[] = [info, time, lolwut];
