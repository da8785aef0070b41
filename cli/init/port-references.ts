/** Keeps the variables of a published port in the project file, so that each checkout can choose its own port. */
import { interpolate } from '../../project/env-syntax.js';
import type { ComposeProject } from './compose-project.js';
import { replicaTarget, type ServerEntry } from './entries.js';
import type { ComposeNode } from './nodes.js';
import { fixedPort, mappingsOf, type PortMapping } from './ports.js';
import type { ComposeService } from './service.js';
import type { NodeGroup } from './topology.js';

type LookUp = (name: string) => string | undefined;

/** Its name, and the operator and operand of a default. */
const REFERENCE = /^\$\{?(\w+)(?:(:?-)(.*)\}$)?/s;
/** An empty reference before a port stands for its first digits, unless it looks like one for `127.0.0.1:`. */
const FOR_HOST = /:\}$|IP\b|BIND|ADDR/;

export class PortReferences {
  private readonly originals: readonly ComposeService[];
  private readonly entries: ReadonlyMap<NodeGroup, ServerEntry>;
  private readonly runs: readonly LookUp[];

  /** @param originals - The services that standard input was made from. */
  constructor(
    { runs }: ComposeProject,
    originals: readonly ComposeService[],
    entries: ReadonlyMap<NodeGroup, ServerEntry>,
  ) {
    this.runs = runs.map((env) => (name) => env[name]);
    this.originals = originals;
    this.entries = entries;
  }

  /** The entry, with references in its addresses. @param nodes - Those that its addresses may come from. */
  keptIn(entry: ServerEntry, nodes: readonly ComposeNode[]): ServerEntry {
    const { addresses, sentinel } = entry;
    const kept = (address: string): string => {
      const owner =
        nodes.find(({ local }) => local.includes(address)) ??
        nodes.find(({ network, port, service }) =>
          [...service.hosts(), ...network.hosts(), 'localhost'].some(
            (host) => `${host}:${port}` === address,
          ),
        );
      return owner ? this.addressOf(owner, address) : address;
    };
    return {
      ...entry,
      addresses: addresses.map(kept),
      ...(sentinel && { sentinel: { ...sentinel, addresses: sentinel.addresses.map(kept) } }),
    };
  }

  private addressOf(node: ComposeNode, address: string): string {
    const { local, network, service } = node;
    const [host = '', port = ''] = address.split(':');
    const isName = host !== 'localhost' && !local.includes(address);
    const mappings = [network, ...this.originals.filter(({ name }) => name === network.name)]
      .flatMap(mappingsOf)
      .filter(({ first, last }) => first <= node.port && node.port <= last)
      .filter(
        ({ first, published }) =>
          isName || (published ? published + node.port - first === Number(port) : !local.length),
      );
    for (const mapping of mappings) {
      const written = writtenAt(mapping, isName ? mapping.spans.target : mapping.spans.published);
      if (!written.includes('$')) continue;
      const { lookUp } = mapping.source;
      const text = withDefaults(written, port, lookUp, this.runs);
      const isReplicated = [...this.entries.values()].some(
        ({ config }) => config.replicaof === replicaTarget(address),
      );
      const obstacle = [
        /\d-\d/.test(mapping.source.text) && 'it is part of a range',
        !/^\d*$/.test(interpolate(written, lookUp)) && 'its variable holds more than a port',
        isReplicated && 'a replica names it in "replicaof"',
        this.runs.some((run) => interpolate(text, run) !== port) &&
          'up or exec would read another value for its variable',
      ].find(Boolean);
      if (!obstacle) return `${host}:${text}`;
      if (!isName) service.notes.add(fixedPort(port, obstacle));
    }
    return address;
  }
}

/** The characters and the outermost references of a text. */
function piecesOf(text: string): string[] {
  const pieces: string[] = [];
  let depth = 0;
  for (const [token] of text.matchAll(/\$(?:\{|\$|\w+)|./gs)) {
    pieces.push(depth > 0 ? pieces.pop() + token : token);
    if (token === '${') depth++;
    else if (token === '}' && depth > 0) depth--;
  }
  return pieces;
}

/** What the Compose file has for a part of a mapping. */
function writtenAt({ source }: PortMapping, [start, end]: readonly [number, number]): string {
  let to = 0;
  const isInside = (piece: string): boolean => {
    const from = to;
    to += interpolate(piece, source.lookUp).length;
    return from < to
      ? from < end && to > start
      : from >= start && to <= end && !FOR_HOST.test(piece);
  };
  return piecesOf(source.written).filter(isInside).join('');
}

/**
 * Gives a reference its present value as the default if it has none, or if a run would not find its variable.
 *
 * @param whole - The value of the text, or what it is to have where it is empty.
 */
function withDefaults(
  text: string,
  whole: string,
  lookUp: LookUp,
  runs: readonly LookUp[],
): string {
  if (/^0?$/.test(text)) return whole;
  const pieces = piecesOf(text);
  const rewrite = (piece: string): string => {
    const [, name, operator, operand = ''] = REFERENCE.exec(piece) ?? [];
    if (name === undefined || /^\$\{\w+:?\+/.test(piece)) return piece;
    const value = pieces.length === 1 ? whole : interpolate(piece, lookUp);
    const isFound = lookUp(name) === undefined || runs.every((run) => run(name) === lookUp(name));
    if (operator === undefined || !isFound) return `\${${name}:-${value}}`;
    const own = interpolate(operand, lookUp);
    const usual = pieces.length > 1 || /^[1-9]\d*$/.test(own) ? own : value;
    return `\${${name}${operator}${withDefaults(operand, usual, lookUp, runs)}}`;
  };
  return pieces.map(rewrite).join('');
}
