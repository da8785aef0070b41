/**
 * The parameter `emulate`: which server this one answers as. Code that differs between the two looks its replies and
 * texts up by `Emulation.name`, or takes them from here. What is stored and propagated never depends on it.
 */
import type { Emulated, ModuleCommandSpec } from '../../modules/module.js';
import type { ConfigValues } from '../config/parameters/table.js';
import type { LogWriter } from '../log/log.js';
import { VERSION } from './version.js';

/** The name and version that the server reports to clients. */
export interface ServerIdentity {
  readonly name: Emulated;
  /** The name for use in texts. */
  readonly title: 'Valkey' | 'Redis';
  readonly version: string;
}

interface Listed {
  readonly name: string;
  readonly version: number;
}

interface Profile {
  readonly identity: ServerIdentity;
  /** `redis_version` of INFO, and `REDIS_VERSION` in scripts. */
  readonly redisVersion: string;
  /** The built-in modules that are loaded without being asked for. */
  readonly modules: readonly ('json' | 'bloom' | 'search' | 'timeseries' | 'sketches')[];
  /** Whether the error of a script has its SHA-1, or the name of its function. */
  readonly namesScripts: boolean;
  /** The names of INFO that differ from Valkey's. An empty one leaves its line out. */
  readonly infoNames: ReadonlyMap<string, string>;
  /** What MODULE LIST says of a module, where that differs from its declaration. Null leaves it out. */
  readonly listed: ReadonlyMap<string, Listed | null>;
  /** Commands of modules that `-@dangerous` denies in this mode alone. */
  readonly dangerous: readonly string[];
}

const PROFILES: Readonly<Record<Emulated, Profile>> = {
  valkey: {
    identity: { name: 'valkey', title: 'Valkey', version: VERSION },
    redisVersion: '7.2.4',
    modules: [],
    namesScripts: false,
    infoNames: new Map(),
    listed: new Map(),
    dangerous: [],
  },
  redis: {
    identity: { name: 'redis', title: 'Redis', version: '8.8.0' },
    redisVersion: '8.8.0',
    modules: ['json', 'bloom', 'search', 'timeseries', 'sketches'],
    namesScripts: true,
    infoNames: new Map([
      ['server_name', ''],
      ['valkey_version', ''],
      ['valkey_release_stage', ''],
      ['expired_fields', 'expired_subkeys'],
      ['keys_with_volatile_items', 'subexpiry'],
    ]),
    listed: new Map([
      ['lua', null],
      ['json', { name: 'ReJSON', version: 80800 }],
      ['bf', { name: 'bf', version: 80800 }],
      ['search', { name: 'search', version: 80800 }],
      ['timeseries', { name: 'timeseries', version: 80800 }],
      // Redis has them in `bf`.
      ['sketches', null],
    ]),
    dangerous: ['FT.DROPINDEX', 'FT.TAGVALS'],
  },
};

export class Emulation {
  readonly name: Emulated;
  readonly profile: Profile;
  /** Whether the replication stream comes from a Redis now, and whether it ever has. Each handshake tells. */
  followsRedis = false;
  hasFollowedRedis = false;

  private readonly values: ConfigValues;
  private readonly log: LogWriter;
  /** Matches a field of `infoNames`, from the separator before it to the end of its line. */
  private readonly renamedFields: RegExp | null;
  private hasHinted = false;

  constructor(values: ConfigValues, log: LogWriter) {
    this.name = values.emulate;
    this.profile = PROFILES[values.emulate];
    this.values = values;
    this.log = log;
    const names = [...this.profile.infoNames.keys()].join('|');
    this.renamedFields = names === '' ? null : new RegExp(`(\r\n|,)(${names})([:=].*)`, 'g');
  }

  /** With `extended-redis-compatibility` Valkey too reports itself as Redis, because some clients accept nothing else. */
  get identity(): ServerIdentity {
    const { identity, redisVersion } = this.profile;
    if (!this.values.extendedRedisCompatibility) return identity;
    return { name: 'redis', title: 'Redis', version: redisVersion };
  }

  follow(isRedis: boolean): void {
    this.followsRedis = isRedis;
    this.hasFollowedRedis ||= isRedis;
  }

  /** A module as MODULE LIST and INFO show it; null if they do not. */
  listed(module: Listed): Listed | null {
    const listed = this.profile.listed.get(module.name);
    return listed === undefined ? module : listed;
  }

  /** A command of a module, with the ACL categories of the emulated server. */
  categorized<Declared extends { readonly spec: ModuleCommandSpec }>(command: Declared): Declared {
    const { spec } = command;
    if (!this.profile.dangerous.includes(spec.name) || spec.acl === undefined) return command;
    return { ...command, spec: { ...spec, acl: [...spec.acl, 'dangerous'] } };
  }

  /** The text of INFO, with the names of the emulated server. */
  info(text: string): string {
    if (this.renamedFields === null) return text;
    return text.replace(this.renamedFields, (_all, before: string, name: string, rest: string) => {
      const other = this.profile.infoNames.get(name);
      return other === '' ? '' : before + other + rest;
    });
  }

  /** Tells the operator of the parameter, once. @param sign - What a client did: `sent XNACK`. */
  expectsRedis(sign: string): void {
    if (this.hasHinted || this.name === 'redis') return;
    this.hasHinted = true;
    this.log.warning(
      `A client ${sign}, so it seems to expect Redis. This server answers as Valkey does. To have it answer as Redis 8, start it with "emulate redis"`,
    );
  }
}
