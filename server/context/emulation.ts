/**
 * The `emulate` parameter: the product, and optionally the version, that this server behaves like. Code that differs
 * between the products looks up its replies and texts by `Emulation.name`, or takes them from here. server/versions/
 * applies the version. What is stored and propagated depends on neither.
 */
import type { Emulated, ModuleCommandSpec } from '../../modules/definition.js';
import { firstVersion, type Versioned, versionNumber } from '../../protocol/versions.js';
import { VERSION } from '../../runtime/version.js';
import { impliesModules, productOf, releaseOf } from '../config/parameters/emulate.js';
import type { ConfigValues } from '../config/parameters/table.js';
import type { LogWriter } from '../log/log.js';
import type { Rejections } from './rejections.js';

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
  /** `valkey_version` of INFO, and `VALKEY_VERSION` in scripts. */
  readonly valkeyVersion: string;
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
    valkeyVersion: VERSION,
    modules: [],
    namesScripts: false,
    infoNames: new Map(),
    listed: new Map(),
    dangerous: [],
  },
  redis: {
    identity: { name: 'redis', title: 'Redis', version: '8.8.0' },
    redisVersion: '8.8.0',
    valkeyVersion: VERSION,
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

const FIELD_EXPIRY = { since: '9.0.0', redisSince: '7.4.0' };
/** The INFO fields from which clients infer features. */
const INFO_FIELDS: Readonly<Record<string, Versioned>> = {
  valkey_release_stage: { since: '8.1.0' },
  expired_fields: FIELD_EXPIRY,
  keys_with_volatile_items: FIELD_EXPIRY,
};
/** Before this version, Valkey identified itself as Redis. */
const VALKEY_IDENTITY = { since: '8.0.0' };
/** In this version, Lua became a module, and script errors stopped naming the script. */
const LUA_MODULE = { since: '9.1.0' };
/** The version whose bundle has Search 1.3. The module declares 1.2, whose order of results it has by default. */
const SEARCH_1_3 = { since: '9.2.0' };

export class Emulation {
  readonly name: Emulated;
  /** The pinned release, such as `6.2.6`; null if `emulate` has no version. */
  readonly release: string | null;
  readonly profile: Profile;
  /** Whether the changes of Valkey 9.2 apply that break older programs. Redis has not made them. */
  readonly isValkey92: boolean;
  /** Whether the replication stream comes from a Redis now, and whether it ever has. Each handshake tells. */
  followsRedis = false;
  hasFollowedRedis = false;

  private readonly values: ConfigValues;
  private readonly log: LogWriter;
  /** Matches a field of `infoNames`, from the separator before it to the end of its line. */
  private readonly renamedFields: RegExp | null;
  private readonly rejections: Rejections;
  private hasHinted = false;

  constructor(values: ConfigValues, log: LogWriter, rejections: Rejections) {
    this.name = productOf(values.emulate);
    this.release = releaseOf(values.emulate);
    this.values = values;
    this.isValkey92 = this.name === 'valkey' && this.has({ since: '9.2.0' });
    this.profile = this.release === null ? PROFILES[this.name] : this.pinnedProfile(this.release);
    this.log = log;
    this.rejections = rejections;
    const names = [...this.profile.infoNames.keys()].join('|');
    this.renamedFields = names === '' ? null : new RegExp(`(\r\n|,)(${names})([:=].*)`, 'g');
  }

  private pinnedProfile(version: string): Profile {
    const newest = PROFILES[this.name];
    const { identity } = this.has(VALKEY_IDENTITY) ? PROFILES.valkey : PROFILES.redis;
    const hasModules = impliesModules(this.values.emulate);
    const infoNames = new Map(newest.infoNames);
    for (const [name, field] of Object.entries(INFO_FIELDS)) {
      if (!this.has(field)) infoNames.set(name, '');
    }
    const listed = new Map(newest.listed);
    // The modules of Redis 8 have the server's version, with two decimal digits for each part.
    const moduleVersion = version.split('.').reduce((sum, part) => sum * 100 + Number(part), 0);
    for (const [name, module] of listed) {
      if (module !== null && hasModules) listed.set(name, { ...module, version: moduleVersion });
    }
    if (!this.has(LUA_MODULE)) listed.set('lua', null);
    if (this.has(SEARCH_1_3)) listed.set('search', { name: 'search', version: 0x10300 });
    return {
      ...newest,
      ...(this.name === 'redis' ? { redisVersion: version } : { valkeyVersion: version }),
      identity: { ...identity, version },
      modules: hasModules ? newest.modules : [],
      namesScripts: !this.has(LUA_MODULE),
      infoNames,
      listed,
    };
  }

  /** Whether the pinned version has a feature. Always true if no version is pinned. */
  has(feature: Versioned): boolean {
    if (this.release === null) return true;
    const first = firstVersion(feature, this.name);
    return first !== null && versionNumber(first) <= versionNumber(this.release);
  }

  /** Whether the pinned version is older than a module's command. Its `since` is a version of the module, and does not count. */
  predatesModuleCommand(spec: Versioned): boolean {
    return spec.actualSince !== undefined && !this.has(spec);
  }

  /**
   * Explains which version a request needs. The log gets one line for each feature.
   *
   * @param title - Such as `EXPIRE with NX`. It must not contain user data, because titles are kept.
   */
  reportMissing(title: string, feature: Versioned): void {
    const other = this.name === 'redis' ? 'valkey' : 'redis';
    const product = firstVersion(feature, this.name) === null ? other : this.name;
    const version = firstVersion(feature, product)?.split('.', 2).join('.');
    this.rejections.report({
      command: title,
      reason: `needs ${PROFILES[product].identity.title} ${version} or later, but this server emulates ${this.values.emulate}`,
      remedy: 'Do without it, or upgrade the production server and set emulate to its new version',
    });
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
