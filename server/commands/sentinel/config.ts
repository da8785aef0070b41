/** SENTINEL CONFIG: settings of the Sentinel itself. */
import { command } from '../../../datatypes/command/command.js';
import { globMatch } from '../../../protocol/bytes/glob.js';
import {
  CONFIG_USAGE,
  duplicateSetting,
  invalidSetting,
  missingSetting,
  unknownSetting,
} from '../../../protocol/refusals/sentinel.js';
import { block, oneOf, text } from '../../../protocol/spec.js';
import { readSwitch } from '../../../replication/sentinel/configuration.js';
import type { SentinelSettings } from '../../../replication/sentinel/state.js';
import type { ServerCall } from '../../server.js';
import { ADMIN, refuseControlCharacters, replyText, saveAndReply, serviceOf } from './shared.js';

const MAX_PORT = 65_535;
const LOG_LEVELS = ['debug', 'verbose', 'notice', 'warning', 'nothing'];

interface Setting {
  get(call: ServerCall): string;
  /** Returns how to change it, or undefined when the value is not valid. */
  prepare(call: ServerCall, value: string): (() => void) | undefined;
}

const settingsOf = (call: ServerCall): SentinelSettings => serviceOf(call).sentinel.state.settings;

function flag(field: 'announceHostnames' | 'resolveHostnames'): Setting {
  return {
    get: (call) => (settingsOf(call)[field] ? 'yes' : 'no'),
    prepare(call, text) {
      const value = readSwitch(text);
      if (value === undefined) return undefined;
      return () => {
        settingsOf(call)[field] = value;
      };
    },
  };
}

/** @param isLogin - Whether it is a credential, so that the links to other Sentinels must be reconnected. */
function plain(field: 'announceIp' | 'sentinelPass' | 'sentinelUser', isLogin: boolean): Setting {
  return {
    get: (call) => settingsOf(call)[field],
    prepare: (call, value) => () => {
      settingsOf(call)[field] = value;
      const { sentinel } = serviceOf(call);
      for (const { peers } of isLogin ? sentinel.state.primaries.values() : []) {
        for (const peer of peers.values()) sentinel.reconnect(peer);
      }
    },
  };
}

const ANNOUNCE_PORT: Setting = {
  get: (call) => String(settingsOf(call).announcePort),
  prepare(call, value) {
    if (!/^\d+$/.test(value) || Number(value) > MAX_PORT) return undefined;
    return () => {
      settingsOf(call).announcePort = Number(value);
    };
  },
};

const LOG_LEVEL: Setting = {
  get: ({ server }) => server.context.config.text('loglevel'),
  prepare({ server }, value) {
    const level = value.toLowerCase();
    if (!LOG_LEVELS.includes(level)) return undefined;
    return () => {
      server.context.config.set([['loglevel', level]]);
    };
  },
};

const SETTINGS: ReadonlyMap<string, Setting> = new Map([
  ['resolve-hostnames', flag('resolveHostnames')],
  ['announce-hostnames', flag('announceHostnames')],
  ['announce-ip', plain('announceIp', false)],
  ['announce-port', ANNOUNCE_PORT],
  ['sentinel-user', plain('sentinelUser', true)],
  ['sentinel-pass', plain('sentinelPass', true)],
  ['loglevel', LOG_LEVEL],
]);

function get(call: ServerCall): void {
  const found = new Set<string>();
  for (let i = 3; i < call.argc; i++) {
    for (const name of SETTINGS.keys()) {
      const bytes = Buffer.from(name);
      if (globMatch(call.buffer, call.start(i), call.end(i), bytes, 0, bytes.length, true)) {
        found.add(name);
      }
    }
  }
  call.reply.map(found.size);
  for (const name of found) {
    call.reply.text(name);
    replyText(call.reply, SETTINGS.get(name)?.get(call) ?? '');
  }
}

/** Changes all settings, or none if one is not valid. */
function set(call: ServerCall): void {
  refuseControlCharacters(call, 3, 'SENTINEL CONFIG SET');
  const changes = new Map<string, () => void>();
  for (let i = 3; i < call.argc; i += 2) {
    const given = call.text(i);
    const name = given.toLowerCase();
    const setting = SETTINGS.get(name);
    if (setting === undefined) throw unknownSetting(given);
    if (changes.has(name)) throw duplicateSetting(given);
    if (i + 1 === call.argc) throw missingSetting(given);
    const change = setting.prepare(call, call.text(i + 1));
    if (change === undefined) throw invalidSetting(given, call.text(i + 1));
    changes.set(name, change);
  }
  for (const change of changes.values()) change();
  saveAndReply(call);
}

export const config = command(
  {
    ...ADMIN,
    name: 'sentinel|config',
    since: '6.2.0',
    arity: -4,
    args: [
      oneOf('action', [
        block('set', [text('parameter'), text('value')], { token: 'SET', multiple: true }),
        text('parameter', { token: 'GET', multiple: true }),
      ]),
    ],
    complexity: 'O(N) for N parameters.',
    summary: "Reads or changes this Sentinel's global settings.",
    history: [['7.2.0', 'Several settings can be shown or changed in one call.']],
  },
  (call: ServerCall) => {
    if (call.is(2, 'set') && call.argc >= 5) set(call);
    else if (call.is(2, 'get')) get(call);
    else throw CONFIG_USAGE;
  },
);
