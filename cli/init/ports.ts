/** The ports that a service publishes on the host. */
import { isIPv4 } from 'node:net';
import { countText } from '../../project/small-files.js';
import { hostKey } from '../../redirect/address.js';
import type { ComposeService, PortText } from './service.js';

/** A range of container ports. */
export interface PortMapping {
  readonly first: number;
  readonly last: number;
  readonly ip: string;
  /** The host port of `first`; 0 if Docker chooses one. */
  readonly published: number;
  readonly source: PortText;
  /** Where its text has the ports of the host and of the container. */
  readonly spans: Readonly<Record<'published' | 'target', readonly [number, number]>>;
}

const MAPPING = /^(?:(?:(.*):)?(\d*)(?:-\d+)?:)?(\d+)(?:-(\d+))?(?:\/tcp)?$/di;
const MAX_PORT = 65_535;
/** Also the most nodes that one container has. */
const MAX_RANGE = 100;

export function isPort(port: number): boolean {
  return Number.isInteger(port) && port > 0 && port <= MAX_PORT;
}

export function mappingsOf(service: ComposeService): PortMapping[] {
  return service.ports().flatMap((source) => {
    const { text } = source;
    const match = MAPPING.exec(text);
    const [, ip = '', published = 0, first, last = first] = match ?? [];
    const span = (group: number) => match?.indices?.[group] ?? ([-1, -1] as const);
    const mapping = { ip, published: Number(published), first: Number(first), last: Number(last) };
    if (first === last && /\d-\d/.test(text))
      service.notes.add(`only the first port of ${text} is served`);
    if (isPort(mapping.first) && isPort(mapping.last))
      return { ...mapping, source, spans: { published: span(2), target: span(3) } };
    service.notes.add(`the port ${text} is not a TCP port`);
    return [];
  });
}

/** The addresses on the host that lead to a port of the container. */
export function localAddresses(service: ComposeService, port: number): string[] {
  if (service.text('network_mode') === 'host') return [`localhost:${port}`];
  return mappingsOf(service).flatMap(({ first, last, ip, published }) => {
    const hostPort = published + port - first;
    if (port < first || port > last || published === 0 || !isPort(hostPort)) return [];
    const host = hostKey(ip.replace(/[[\]]/g, '') || 'localhost');
    if (host === 'localhost' || (isIPv4(host) && host.startsWith('127.')))
      return `${host}:${hostPort}`;
    service.notes.add(`port ${hostPort} is served on localhost instead of ${ip}`);
    return `localhost:${hostPort}`;
  });
}

/** All addresses on the host that a service publishes, whatever they lead to. */
export function publishedBy(service: ComposeService): string[] {
  return mappingsOf(service).flatMap(({ first, last, published }) =>
    range(published, published && last - first + 1).map((port) => `localhost:${port}`),
  );
}

/** The note for a port whose variable the project file cannot name. */
export function fixedPort(port: string, reason: string): string {
  return `port ${port} is the same in each checkout, because ${reason}`;
}

export function range(first: number, length: number): number[] {
  countText(0, Math.min(length, MAX_RANGE));
  return Array.from({ length: Math.min(length, MAX_RANGE) }, (_, i) => first + i).filter(isPort);
}
