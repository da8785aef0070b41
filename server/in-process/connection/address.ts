/** Addresses that clients connect to: a host and a port. */
import { URL } from 'node:url';

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The default port of client libraries. */
export const DEFAULT_PORT = 6379;
const HTTP_PORTS: ReadonlyMap<string, number> = new Map([
  ['http:', 80],
  ['https:', 443],
]);
/** Names of this machine, which all mean the same address. */
const OWN_HOSTS: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '::1']);

/**
 * Reads `host`, `host:port` or a URL. The default port is 6379, or that of HTTP or HTTPS.
 *
 * @throws {TypeError} When the text is invalid.
 */
export function readAddress(text: string): Address {
  const { hostname, port, protocol } = urlOf(text);
  const usual = HTTP_PORTS.get(protocol) ?? DEFAULT_PORT;
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || usual) };
}

/** Whether an address stands for the REST API. */
export function isHttpUrl(text: unknown): boolean {
  return typeof text === 'string' && /^https?:\/\//i.test(text);
}

function urlOf(text: string): URL {
  try {
    const url = new URL(text.includes('://') ? text : `redis://${text}`);
    if (url.hostname !== '') return url;
  } catch {
    // Values that are not text are reported below too.
  }
  throw new TypeError(
    `Cannot read address: it must be host:port or a URL: value given is ${JSON.stringify(text)}`,
  );
}

/** A key for comparing addresses: `localhost:6379` for `127.0.0.1:6379` too. */
export function addressKey({ host, port }: Address): string {
  const name = host.toLowerCase();
  return `${OWN_HOSTS.has(name) ? 'localhost' : name}:${port}`;
}
