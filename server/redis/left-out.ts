/** The commands and ACL categories that Redis 8 has, and this server lacks in both modes. */
import { leftOut } from '../../protocol/refusals/redis.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { CommandTable } from '../command-table/table.js';
import type { Emulation } from '../context/emulation.js';
import type { LogWriter } from '../log/log.js';

/** The patterns are for `command|subcommand`, in lower case. */
const LEFT_OUT: readonly (readonly [names: RegExp, feature: string, redisSince: string])[] = [
  [
    /^ar(count|del|get|grep|info|insert|lastitems|len|mget|mset|next|op|ring|scan|se)/,
    'arrays',
    '8.8.0',
  ],
  [
    /^v(add|card|dim|emb|getattr|info|ismember|links|randmember|range|rem|setattr|sim)\|/,
    'vector sets',
    '8.0.0',
  ],
  [/^(xcfgset|xidmprecord)\|/, 'idempotent XADD', '8.6.0'],
  [
    /^(trimslots\||cluster\|migration$)/,
    "Redis' slot migration (it has CLUSTER MIGRATESLOTS)",
    '8.4.0',
  ],
  [/^hotkeys\|(start|stop)$/, "Redis' HOTKEYS (it has that of Valkey)", '8.6.0'],
  [/^cf\.(debug|compact)\|/, "RedisBloom's undocumented commands", '8.0.0'],
  [/^ts\.(nrange|nrevrange|read|querylabels)\|/, 'the commands of Redis 8.10', '8.10.0'],
];

const CATEGORIES = ['array'];
/** Old, internal and finer names of Redis' modules. A prefix would also pass a misspelt `-json.sett`, which denies nothing. */
const OF_MODULES =
  /^(ft\.(synadd|_\w+if(nx|x))|_ft\..+|(search|timeseries)\.cluster\w+|ft\.config\|(get|set|help)|ft\.cursor\|(read|del|gc)|json\.debug\|(memory|help))$/;

/**
 * The error for a command of an unsupported feature. Null for other commands, and if the pinned version lacks the
 * feature too. The names are in lower case.
 */
export function leftOutCommand(
  name: string,
  subcommand = '',
  emulation?: Emulation,
): Refusal | null {
  const found = LEFT_OUT.find(([names]) => names.test(`${name}|${subcommand}`));
  if (found === undefined) return null;
  const [, feature, redisSince] = found;
  return emulation?.has({ redisSince }) === false ? null : leftOut(name, feature);
}

/** Lets ACL rules name all that is left out, so that the users of a Redis load. */
export function acceptRulesOfRedis(commands: CommandTable, log: LogWriter): void {
  for (const category of CATEGORIES) commands.addCategory(category);
  commands.lacked = {
    has(name) {
      if (name.startsWith('@')) return CATEGORIES.includes(name.slice(1));
      // A blank in a rule would become a rule of its own in a saved file.
      if (commands.originals.has(name) || !/^[\w.]+(\|\w+)?$/.test(name)) return false;
      const [command = '', subcommand] = name.split('|');
      return OF_MODULES.test(name) || leftOutCommand(command, subcommand) !== null;
    },
    warnOf(rule) {
      const [command = ''] = rule.slice(1).toLowerCase().split('|');
      const isArgument = commands.originals.get(command)?.subcommands === null;
      if (isArgument && rule.startsWith('+')) return;
      const effect = isArgument ? `denies all of ${command}` : 'has no effect';
      log.warning(`The ACL rule ${rule} names what only Redis has, and ${effect} here`);
    },
  };
}
