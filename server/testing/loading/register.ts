/**
 * `valkey-ts/register`: as a test runner's setup file, or with `node --import`, it serves `localhost:6379` and the
 * addresses in `REDIS_URL` and `VALKEY_URL`. The library is loaded at the first connection to one of them.
 */
import type { Socket } from 'node:net';
import { URL } from 'node:url';
import { EMULATE_VALUES } from '../../config/parameters/emulate.js';
import {
  type Address,
  addressKey,
  isHttpUrl,
  readAddress,
} from '../../in-process/connection/address.js';
import type { Preset, UrlLogin } from '../../in-process/connection/address-guard.js';
import type { ValkeyServer } from '../../index.js';
import { watchFileEnd } from './file-end.js';
import { library } from './library.js';
import { requireOnce } from './main-realm.js';

type GuardModule = typeof import('../../in-process/connection/address-guard.js');
type PresetModule = typeof import('../preset.js');

const VARIABLES = ['REDIS_URL', 'VALKEY_URL'];
const { addressGuard } = requireOnce('./address-guard.cjs') as GuardModule;
const loaded = () => library()['server/testing/preset.ts'] as PresetModule;

class EnvironmentPreset implements Preset {
  /** By `addressKey`. */
  private readonly logins = new Map<string, UrlLogin[]>();
  private readonly seen = new Set<string>();

  constructor() {
    this.add('localhost');
  }

  /** The variables are read at each connection, because an application may set them later, for example with dotenv. */
  update(onInvalid = (error: Error): void => process.emitWarning(error)): void {
    for (const name of VARIABLES) {
      const url = process.env[name]?.trim();
      if (!url || this.seen.has(url)) continue;
      this.seen.add(url);
      // The value may contain a password, so the message leaves it out.
      const advice = 'it must be host:port, the path of a socket, or a URL such as redis://host';
      if (!this.add(url)) onInvalid(new TypeError(`Cannot serve ${name} in tests: ${advice}`));
    }
  }

  /** @returns Whether the text is a valid address. */
  private add(text: string): boolean {
    let address: Address;
    try {
      address = readAddress(text);
    } catch {
      return false;
    }
    addressGuard.protect(address);
    // The REST API needs a server with the option `addresses`. Without one, requests are refused.
    if (isHttpUrl(text)) return true;
    const key = addressKey(address);
    this.logins.set(key, [...(this.logins.get(key) ?? []), ...loginsIn(text)]);
    return true;
  }

  loginsAt(address: Address): readonly UrlLogin[] | undefined {
    return this.logins.get(addressKey(address));
  }

  link(socket: Socket, address: Address, listener: (() => void) | undefined): Socket {
    return loaded().linkToDefault(socket, address, listener);
  }
}

function loginsIn(text: string): UrlLogin[] {
  // The URL of a Unix socket has no host, which the parser requires after credentials.
  const url = text.replace('@/', '@localhost/');
  if (!text.includes('://') || !URL.canParse(url)) return [];
  const { password, searchParams, username } = new URL(url);
  const user = decoded(username) || searchParams.get('username') || '';
  const secret = decoded(password) || searchParams.get('password') || '';
  return user || secret ? [{ user: user || 'default', password: secret }] : [];
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** A test file may load this module again, for `getServer` or after `jest.resetModules()`. */
const REGISTERED = Symbol.for('valkey-ts/register');

if (!(REGISTERED in globalThis)) {
  // An error at the first connection would be hidden by the client's attempts to reconnect.
  const emulate = process.env.VALKEY_TS_EMULATE;
  if (emulate && !EMULATE_VALUES.some((known) => known === emulate)) {
    throw new RangeError(`VALKEY_TS_EMULATE must be one of ${EMULATE_VALUES.join(', ')}`);
  }
  const preset = new EnvironmentPreset();
  preset.update((error) => {
    throw error;
  });
  Object.defineProperty(globalThis, REGISTERED, { value: true, configurable: true });
  const remove = addressGuard.setPreset(preset);
  watchFileEnd(() => remove);
}

/**
 * Returns the server that `valkey-ts/register` redirects connections to. This is the active `useServer` server if there
 * is one. Otherwise it is this test file's own server, which starts on demand, follows fake timers, and has a `url` for
 * clients in other processes.
 *
 * @throws {Error} After `tests.stop()`.
 */
export function getServer(): ValkeyServer {
  return loaded().presetServer();
}
