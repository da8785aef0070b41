/** CONFIG INFO: the type, flags and possible values of parameters. */
import { command } from '../../datatypes/command/command.js';
import { text } from '../../protocol/spec.js';
import type { Config } from '../config/config.js';
import type { ServerCall } from '../server.js';

/** The parameters that Valkey flags as of use for debugging, and shows in its crash report. */
const DEBUG =
  /^(lazyfree-lazy-.*|repl-diskless-(sync|load)|dual-channel-replication-enabled|replica-read-only|activedefrag|import-mode|debug-context|io-threads|list-compress-depth|proto-max-bulk-len|client-query-buffer-limit)$/;
/** The parameters that name files, whose contents can change while the setting does not. */
const VOLATILE = /^tls-.*-(file|dir)$/;

/** The fields of one name or alias, in the order of the reply. */
function describe(config: Config, given: string): [string, string | readonly string[]][] {
  const name = config.nameOf(given);
  if (name === undefined) return [];
  const parameter = config.parameterOf(name);
  const { facts = { type: 'special' } } = parameter;
  const isAlias = given !== name;
  const alias = isAlias ? name : parameter.alias;
  const flags = {
    immutable: parameter.immutable,
    sensitive: parameter.sensitive,
    debug: DEBUG.test(name),
    'multi-arg': parameter.manyWords,
    hidden: parameter.hidden,
    protected: parameter.protected,
    'deny-loading': parameter.denyLoading,
    alias: isAlias,
    module: name.includes('.'),
    volatile: VOLATILE.test(name),
  };
  const fields: ReturnType<typeof describe> = [
    ['name', given],
    ['type', facts.type],
    ['flags', Object.entries(flags).flatMap(([flag, isSet]) => (isSet ? [flag] : []))],
  ];
  if (alias !== undefined) fields.push(['alias', alias]);
  if (facts.type === 'enum') fields.push(['values', facts.values]);
  if (facts.type === 'numeric') fields.push(['range', facts.range.map(String)]);
  return fields;
}

export const configInfo = command(
  {
    name: 'config|info',
    group: 'server',
    since: '9.2.0',
    arity: -3,
    flags: ['admin', 'loading', 'noscript', 'stale'],
    args: [text('pattern', { multiple: true })],
    complexity: 'O(N) for N parameters.',
    summary: 'Returns the type, flags and allowed values of the parameters that match patterns.',
  },
  (call: ServerCall) => {
    const { reply, server } = call;
    const { config } = server.context;
    const patterns = call.textsFrom(2).map((pattern) => pattern.toLowerCase());
    const found = config.get(patterns);
    reply.array(found.length);
    for (const [name] of found) {
      const fields = describe(config, name);
      reply.map(fields.length);
      for (const [field, value] of fields) {
        reply.text(field);
        if (typeof value !== 'string') reply.array(value.length);
        for (const one of [value].flat()) reply.text(one);
      }
    }
  },
);
