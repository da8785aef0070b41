/** Translates a Compose project into the text of `valkey-ts.config.json`, and a report. */

import { UNKNOWN } from '../../project/env-syntax.js';
import { orElse } from '../../runtime/probes.js';
import { ComposeProject } from './compose-project.js';
import { ServiceContainer } from './container.js';
import { noteDataFiles } from './data-files.js';
import { entriesOf, type ServerEntry, serverNames } from './entries.js';
import { type ComposeNode, nodesOf } from './nodes.js';
import { PortReferences } from './port-references.js';
import { publishedBy } from './ports.js';
import { addRestProxies, isRestProxy } from './rest-proxy.js';
import { SecretSources } from './secrets.js';
import type { ComposeService } from './service.js';
import { groupsOf, type NodeGroup } from './topology.js';

export interface ComposeTranslation {
  readonly json: string;
  /** A line for each server. */
  readonly found: readonly string[];
  /** What was left out or changed. */
  readonly notes: readonly string[];
  /** The servers with their secrets, which `json` may only name. */
  readonly servers: readonly ServerEntry[];
  /** The variables and files that `json` names. */
  readonly sources: readonly string[];
  /** The variables among them that do not exist yet, and what each stands for. */
  readonly invented: ReadonlyMap<string, string>;
}

export const LOOKS_RELATED = /redis|valkey|sentinel|keydb|dragonfly/i;

/** @throws {Error} When a file is unreadable, or a server requires a variable that is not set. */
export async function translate(
  project: ComposeProject,
  listen = true,
): Promise<ComposeTranslation> {
  // Services that always run come first, so they keep a port that a profile uses too.
  const rank = (service: ComposeService) => Math.sign(service.texts('profiles').length);
  const stopped = new Set(project.services.filter((service) => service.scale() === '0'));
  const services = project.services
    .filter((one) => !stopped.has(one))
    .sort((a, b) => rank(a) - rank(b));
  const byMode = new Map(services.map((service) => [`service:${service.name}`, service]));
  const containers = services.map((service) => new ServiceContainer(service));
  const networkOf = ({ service }: ServiceContainer) =>
    byMode.get(service.text('network_mode')) ?? service;
  const proxies = containers.filter(isRestProxy);
  const nodes = containers.flatMap((one) => (isRestProxy(one) ? [] : nodesOf(one, networkOf(one))));
  const servers = new Set([...nodes, ...proxies].map(({ service }) => service));
  const published = new Set([
    ...services.flatMap(publishedBy),
    ...nodes.flatMap(({ local }) => local),
  ]);
  const groups = groupsOf(nodes, containers);
  const entries = await entriesOf(groups, published);
  addRestProxies(proxies, networkOf, entries, published);
  for (const service of servers) checkService(service, nodes);
  for (const node of nodes) noteDataFiles(node, project.cwd);
  const originals = project.hasInput ? orElse([], () => containersOnDisk(project)) : [];
  const references = new PortReferences(
    project,
    originals.map(({ service }) => service),
    entries,
  );
  const ownNames = serverNames([...entries.keys()]);
  const secrets: SecretSources[] = [];
  const described = [...entries].map(([group, entry]) => {
    const own = [...group.nodes, ...group.sentinels].map(({ container }) => container);
    const names = new Set([...own, ...proxies].map(({ service }) => service.name));
    const onDisk = originals.filter(({ service }) => names.has(service.name));
    const sources = new SecretSources(project, [...new Set([...own, ...proxies, ...onDisk])]);
    secrets.push(sources);
    // A replica without an entry has left its addresses to its primary.
    const members = groups.filter((one) => one === group || one.primary === group);
    const kept = references.keptIn(
      entry,
      members.flatMap((one) => [...one.nodes, ...one.sentinels]),
    );
    return { name: ownNames.get(group), ...sources.describe(kept) };
  });
  return {
    json: `${JSON.stringify({ listen, programs: true, servers: described }, withoutEmpty, 2)}\n`,
    found: [...entries].map(([group, entry]) => summaryOf(group, entry)),
    notes: [
      ...project.notes,
      ...[...stopped].map(({ name }) => `${name}: its scale is 0, so it is left out`),
      ...notesOf(containers, servers).map((note) => note.replaceAll(UNKNOWN, '?')),
    ],
    servers: [...entries.values()],
    sources: [...new Set(secrets.flatMap(({ named }) => [...named]))],
    invented: new Map(secrets.flatMap(({ invented }) => [...invented])),
  };
}

function checkService(service: ComposeService, nodes: readonly ComposeNode[]): void {
  const { missing, name, notes, rejection } = service;
  if (rejection) throw rejection;
  if (missing.size > 0 && nodes.some((node) => node.service === service))
    throw new Error(
      `The service ${name} requires ${[...missing].join(', ')}. Set it in .env or in the environment`,
    );
  if (service.texts('profiles').length > 0)
    notes.add(`its profiles (${service.texts('profiles').join(', ')}), so it always runs`);
}

/** Standard input does not tell where a password or a port came from, but the files that it was made from do. */
function containersOnDisk({ cwd, env }: ComposeProject): ServiceContainer[] {
  return new ComposeProject([], cwd, env).services.map((one) => new ServiceContainer(one));
}

function withoutEmpty(_key: string, value: unknown): unknown {
  return typeof value === 'object' && Object.keys(value ?? {}).length === 0 ? undefined : value;
}

function servicesOf({ nodes, sentinels }: NodeGroup): ComposeService[] {
  return [...new Set([...nodes, ...sentinels].map(({ service }) => service))];
}

function summaryOf(group: NodeGroup, entry: ServerEntry): string {
  const { addresses, config, emulate, modules, replicas, sentinel, shards } = entry;
  const facts = [
    `${emulate} at ${addresses.join(', ')}`,
    shards && `cluster shards: ${shards}`,
    replicas && `replicas per primary: ${replicas}`,
    sentinel && `Sentinel for ${sentinel.name} at ${sentinel.addresses.join(', ')}`,
    group.primary && `replica of ${group.primary.nodes[0].service.name}`,
    modules.length > 0 && `modules: ${modules.join(', ')}`,
    config.requirepass && 'requires a password',
    config['http-port'] && `REST API only at http://localhost:${config['http-port']}`,
  ];
  const names = servicesOf(group).map(({ name }) => name);
  return `${names.join(', ')}: ${facts.filter(Boolean).join('; ')}`;
}

/** Each note appears once, after the services that it concerns. */
function notesOf(
  containers: readonly ServiceContainer[],
  servers: ReadonlySet<ComposeService>,
): string[] {
  const names = new Map<string, string[]>();
  for (const { image, service } of containers) {
    const skipped = LOOKS_RELATED.test(`${service.name} ${image}`)
      ? ['not recognized as a Redis or Valkey server']
      : [];
    for (const note of servers.has(service) ? service.notes : skipped)
      names.getOrInsert(note, []).push(service.name);
  }
  return [...names].map(([note, services]) => `${services.join(', ')}: ${note}`);
}
