/** `--explain`: the plan of a run as text. It shows addresses, and no other part of a value, which could be a password. */
import { relative } from 'node:path';
import { isListedIn, namedIn, pointVariables } from '../../project/point-variables.js';
import { type Address, addressKey, formatAddress } from '../../redirect/address.js';
import type { ServerId } from '../../redirect/routes.js';
import { addressesIn, type Env, type NamedAddress, namesOf } from '../../redirect/variables.js';
import type { RunPlan } from './run-plan.js';
import { hasNodes } from './setup.js';

const SOURCES = {
  file: 'the settings',
  variable: 'a variable',
  overridden: 'an overridden variable',
  default: 'default',
};

export function explanationOf(plan: RunPlan): string {
  const { file, servers, table } = plan;
  const titleOf = (id: ServerId): string => {
    const index = servers.findIndex((one) => one.id === id);
    return servers[index]?.setup.described.name ?? `server ${index + 1}`;
  };
  const ofServers = servers.map(({ id, listening, setup }) => [
    titleOf(id),
    setup.described.sentinel ? 'with Sentinels' : hasNodes(setup) ? 'cluster' : 'single',
    listening.sockets.map(formatAddress).join(', ') || `${setup.options.port ?? 'a free port'}`,
    setup.keepsData ? setup.plan.config.path('dir') : 'not kept',
  ]);
  const ofAddresses = [
    ...table.map((one) => [
      formatAddress(one),
      titleOf(one.server) + (one.isRest ? ', REST' : ''),
      SOURCES[one.source],
    ]),
    ...file.allow.map((text) => [text, 'the real server', 'allow']),
    ['any other', 'rejected', 'default'],
  ];
  return [
    columns([['server', 'kind', 'listens at', 'data'], ...ofServers]),
    columns([['address', 'leads to', 'from'], ...ofAddresses]),
    columns([['variable', 'source', 'address', 'leads to'], ...variableLines(plan, titleOf)]),
  ].join('\n');
}

function variableLines(
  { file, table, variables }: RunPlan,
  titleOf: (id: ServerId) => string,
): string[][] {
  const { env, files, ofFiles, unset } = variables;
  const sources = [['the environment', process.env], ...files.files()] as [string, Env][];
  const rowAt = (address?: Address) =>
    table.find((one) => address && addressKey(one) === addressKey(address));
  const seen = new Set<string>();
  const lines = sources.flatMap(([path, source], i) => {
    const served = namedIn([source], file).map(({ address }) => address && addressKey(address));
    const destinationOf = ({ address, name }: NamedAddress): string => {
      if (!served.includes(address && addressKey(address))) return 'the real server';
      const row = rowAt(address);
      const title = titleOf(row?.server ?? 0);
      if (ofFiles.disputed.includes(name)) return `${title} (not set: each package loads its own)`;
      return seen.has(name) ? `${row ? title : 'rejected'} (overridden)` : title;
    };
    const all = addressesIn(source, isListedIn(file));
    const own = all.map((named) => [
      namesOf(named)
        .filter((name) => name in source)
        .join(', '),
      i === 0 ? path : relative('.', path),
      named.address ? formatAddress(named.address) : 'invalid',
      destinationOf(named),
    ]);
    for (const name of all.flatMap(namesOf)) seen.add(name);
    return own;
  });
  const all = { ...env };
  const first = table.find(({ server }) => server === 0) as Address;
  const served = (address: Address) => rowAt(address) && address;
  pointVariables(all, file, unset, {
    first,
    isOwn: () => false,
    listens: Boolean(file.listen),
    password: () => '',
    served,
  });
  const added = addressesIn(all).flatMap((named) => {
    const names = namesOf(named).filter((name) => name in all && !env[name]);
    return names.length === 0
      ? []
      : [[names.join(', '), 'added', '', titleOf(rowAt(named.address)?.server ?? 0)]];
  });
  return [...lines, ...added];
}

function columns(lines: readonly (readonly string[])[]): string {
  const widthOf = (i: number): number => Math.max(...lines.map((cells) => cells[i]?.length ?? 0));
  const widths = lines[0]?.map((_, i) => widthOf(i) + 2) ?? [];
  return lines
    .map(
      (cells) =>
        `${cells
          .map((cell, i) => cell.padEnd(widths[i] ?? 0))
          .join('')
          .trimEnd()}\n`,
    )
    .join('');
}
