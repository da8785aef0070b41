/** `--explain`: the plan of a run as text. It shows addresses, and no other part of a value, which could be a password. */
import { relative } from 'node:path';
import { tell } from '../../in-process/report/failures.js';
import { isListedIn, namedIn } from '../../project/point-variables.js';
import { type Address, addressKey, formatAddress } from '../../redirect/address.js';
import type { ServerId } from '../../redirect/routes.js';
import { addressesIn, type Env, type NamedAddress, namesOf } from '../../redirect/variables.js';
import type { ExecArguments } from './arguments.js';
import { placeData } from './data-places.js';
import { pointedVariables } from './environment.js';
import type { RunPlan } from './run-plan.js';
import { hasNodes } from './setup.js';

const SOURCES = {
  file: 'the settings',
  variable: 'a variable',
  overridden: 'an overridden variable',
  default: 'default',
};

/** @param check - Throws what would stop the run. */
export async function explain(
  plan: RunPlan,
  args: ExecArguments,
  check: () => Promise<void>,
): Promise<void> {
  let { servers } = plan;
  try {
    ({ servers } = placeData(plan, args));
    await check();
  } catch (error) {
    tell(`a run would be rejected: ${(error as Error).message}`);
  }
  process.stdout.write(explanationOf({ ...plan, servers }));
}

function explanationOf(plan: RunPlan): string {
  const { file, servers } = plan;
  const table = servers.flatMap(({ described }) => described.rows);
  const titleOf = (id: ServerId): string =>
    servers.find(({ described }) => described.id === id)?.described.names[0] as string;
  const ofServers = servers.map((setup) => [
    titleOf(setup.described.id) + (setup.described.isMain ? ' (main)' : ''),
    setup.described.sentinel ? 'with Sentinels' : hasNodes(setup) ? 'cluster' : 'single',
    setup.sockets.map(formatAddress).join(', ') || `${setup.options.port ?? 'a free port'}`,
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

function variableLines(plan: RunPlan, titleOf: (id: ServerId) => string): string[][] {
  const { file, servers, variables } = plan;
  const { env, files, ofFiles } = variables;
  const table = servers.flatMap(({ described }) => described.rows);
  const main = servers.find(({ described }) => described.isMain)?.described.id ?? 0;
  const sources = [['the environment', process.env], ...files.files()] as [string, Env][];
  const rowAt = (address?: Address) =>
    table.find((one) => address && addressKey(one) === addressKey(address));
  const seen = new Set<string>();
  const lines = sources.flatMap(([path, source], i) => {
    const served = namedIn([source], file).map(({ address }) => address && addressKey(address));
    const destinationOf = ({ address, name }: NamedAddress): string => {
      if (!served.includes(address && addressKey(address))) return 'the real server';
      const row = rowAt(address);
      const title = titleOf(row?.server ?? main);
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
  const all = pointedVariables(plan, {
    main: table.find(({ server }) => server === main) as Address,
    isOwn: () => false,
    password: () => '',
    served: (address) => rowAt(address) && address,
  });
  const added = addressesIn(all).flatMap((named) => {
    const names = namesOf(named).filter((name) => name in all && !env[name]);
    return names.length === 0
      ? []
      : [[names.join(', '), 'added', '', titleOf(rowAt(named.address)?.server ?? main)]];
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
