/** MONITOR. */
import { command } from '../../datatypes/command/command.js';
import { MONITOR_NOT_ALLOWED } from '../../protocol/refusals/clients.js';
import type { ServerCall } from '../server.js';

const monitor = command(
  {
    name: 'monitor',
    group: 'server',
    since: '1.0.0',
    arity: 1,
    flags: ['admin', 'loading', 'noscript', 'stale'],
    acl: ['dangerous'],
    complexity: '',
    summary: 'Streams the commands that the server runs to this connection.',
  },
  (call: ServerCall) => {
    // A second MONITOR gets no reply: the client would take it for a request that it is shown.
    if (call.client.isMonitor) return;
    if (!call.mayBlock) throw MONITOR_NOT_ALLOWED;
    call.server.monitors.add(call.client);
    call.reply.ok();
  },
);

export const MONITOR_COMMANDS = [monitor];
