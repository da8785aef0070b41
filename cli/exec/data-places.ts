/** Gives each server of a run its directory within `--dir` or `.valkey`, and records there whose each directory is. */
import { hash } from 'node:crypto';
import { join, relative } from 'node:path';
import { planIn, planWith } from '../../in-process/plan-settings.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import { takeLock } from '../../persistence/system-lock.js';
import { hasData } from '../../project/data-directory.js';
import { isOfUp, writeRecord } from '../../project/development.js';
import { shellWord } from '../../project/invocation.js';
import { addressKey } from '../../redirect/address.js';
import { isUsualVariable } from '../../redirect/variables.js';
import { isThere } from '../../runtime/probes.js';
import { DATA_NAMES } from '../../server/config/file-path.js';
import type { ExecArguments } from './arguments.js';
import {
  type Assignment,
  assign,
  asUnused,
  declaresEdit,
  type Holding,
  type Identity,
  labelAmong,
  labelOf,
} from './owners.js';
import type { RunPlan } from './run-plan.js';
import { DIRECTORY, ROOT, readRecord, SERVERS_RECORD } from './servers-record.js';
import type { ExecSetup } from './setup.js';

/** The mark of a first server that has its address from the usual variables. */
const USUAL = '$REDIS_URL';

export interface DataPlaces {
  /** Those of the plan, each with its own `dir`. */
  readonly servers: readonly ExecSetup[];
  /** A line for each directory whose server is gone. */
  readonly notes: readonly string[];
  /** Call it before the servers start, and again when they have stopped. @param isEmpty - For each, whether it is empty. */
  record(isEmpty?: readonly boolean[]): void;
}

/** The directory that several servers may share; undefined if none keeps data, or each has its own `dir`. */
function rootOf({ servers }: RunPlan, { hasDir }: ExecArguments): string | undefined {
  const { keepsData, plan } = servers[0] as ExecSetup;
  const isShared = servers.some((one) => typeof one.described.id === 'string' && one.keepsData);
  const dir = plan.config.path('dir');
  return hasDir || (keepsData && (isShared || isThere(join(dir, SERVERS_RECORD))))
    ? dir
    : undefined;
}

/** With `--save ''`, a directory is only read. */
const writes = ({ servers }: RunPlan): boolean =>
  servers.some(({ plan }) => plan.config.values.appendonly || plan.config.values.save.length > 0);

/** Keeps other runs away from the record until this process exits. @throws {Error} When another one has it. */
export function lockPlaces(plan: RunPlan, args: ExecArguments): void {
  const root = rootOf(plan, args);
  const lock = root === undefined || !writes(plan) ? undefined : takeLock(root, SERVERS_RECORD);
  if (lock === null)
    throw new Error(
      `Can't use ${root}: another run uses it. Wait for its end, or choose another --dir`,
    );
  if (lock) process.once('exit', lock.release);
}

/** Changes no file. @throws {Error} When the record cannot tell whose some data is. */
export function placeData(plan: RunPlan, args: ExecArguments): DataPlaces {
  const root = rootOf(plan, args);
  if (root === undefined) {
    if (declaresEdit(args.declared)) throw new Error('--moved and --removed need --dir');
    return { servers: plan.servers, notes: [], record() {} };
  }
  const sharing = plan.servers.filter(
    ({ described: { id }, keepsData }) =>
      args.hasDir || id === 0 || (typeof id === 'string' && keepsData),
  );
  const identities = sharing.map((one) => identityOf(one, plan));
  const names = sharing.flatMap(filesOf);
  const stored = readRecord(root) ?? byPosition(root, sharing, identities);
  const all = stored.filter(({ directory, files = [] }) =>
    hasData(join(root, directory), [...names, ...files]),
  );
  const assignment = assign(identities, all, args.declared);
  const { doubtful, holdings } = assignment;
  const pathOf = ({ directory }: Holding): string => relative('.', join(root, directory)) || ROOT;
  if (doubtful.length > 0) throw doubtError(assignment, all, pathOf);
  const unused = all.filter((one) => ![...holdings.values()].includes(one));
  const taken = all.map(({ directory }) => directory.toLowerCase());
  const directories = identities.map(
    (one) => holdings.get(one)?.directory ?? newDirectory(root, one, taken, names),
  );
  const notes: string[] = [];
  const servers = plan.servers.map((one) => {
    const index = sharing.indexOf(one);
    const directory = directories[index] ?? ROOT;
    const own = directory === ROOT ? one.plan : planIn(one.plan, directory);
    const files = isOfUp(root) ? holdings.get(identities[index] as Identity)?.files : undefined;
    return withFiles({ ...one, plan: own }, files, notes);
  });
  const kept = unused.map((one) => asUnused(one, identities));
  const record = (isEmpty: readonly boolean[] = []): void => {
    if (!writes(plan)) return;
    const inUse = identities.map((one, i) => ({
      ...one,
      directory: directories[i],
      files: filesOf(
        servers.find(({ described }) => described === sharing[i]?.described) as ExecSetup,
      ),
      former: assignment.former.get(one),
      isInUse: true,
      isEmpty: isEmpty[plan.servers.indexOf(sharing[i] as ExecSetup)] || undefined,
    }));
    const text = `${JSON.stringify({ servers: [...inUse, ...kept] }, null, 2)}\n`;
    writeRecord(join(root, SERVERS_RECORD), text);
  };
  const noteOf = (one: Holding): string =>
    `no server has the data in ${pathOf(one)}. To use it, restore its entry, or pass --moved ${shellWord(`${labelAmong(one, kept)}=SERVER`)}`;
  return {
    servers,
    notes: [...notes, ...kept.filter(({ isEmpty }) => !isEmpty).map(noteOf)],
    record,
  };
}

function doubtError(
  { candidates, doubtful }: Assignment,
  all: readonly Holding[],
  pathOf: (holding: Holding) => string,
): Error {
  const choices = doubtful.flatMap((one) => {
    const label = labelAmong(one, all);
    const to = candidates.map(
      (server) => `    --moved ${shellWord(`${label}=${labelOf(server)}`)}`,
    );
    return [
      `  For the data of ${label} in ${pathOf(one)}:`,
      ...to,
      `    --removed ${shellWord(label)}`,
    ];
  });
  return new Error(
    [
      'cannot tell whose data is whose, because the servers have changed. Undo the edit, or add one choice for each to the next run. No choice deletes data.',
      ...choices,
      '  A server with a "name" in valkey-ts.config.json keeps its data through other edits.',
    ].join('\n'),
  );
}

const filesOf = ({ plan }: ExecSetup): string[] => DATA_NAMES.map((name) => plan.config.path(name));

/** Under `up`, a server keeps the names of its files, or it would start empty or from older ones. */
function withFiles(
  server: ExecSetup,
  files: readonly string[] | undefined,
  notes: string[],
): ExecSetup {
  if (files === undefined || files.join() === filesOf(server).join()) return server;
  const plan = planWith(
    server.plan,
    new Map(DATA_NAMES.map((name, i) => [name, files[i] as string])),
  );
  notes.push(
    `${plan.config.path('dir')} keeps the names of its files: ${files.join(', ')}. New ones apply after down --volumes`,
  );
  return { ...server, plan };
}

function identityOf({ described }: ExecSetup, { planned: variables }: RunPlan): Identity {
  const { hasUsualAddresses, id, name, options, sentinel, templates = [] } = described;
  const rows = described.rows.map(addressKey);
  const own = variables.named.agreed.filter(
    (one) =>
      hasUsualAddresses &&
      one.address &&
      rows.includes(addressKey(one.address)) &&
      (id !== 0 || !isUsualVariable(one.name)),
  );
  // The addresses in one variable are different servers.
  const marks = own.map(
    (one) =>
      `$${one.name}${one.at ? `@${variables.named.agreed.filter((other) => other.name === one.name).indexOf(one)}` : ''}`,
  );
  return {
    name,
    marks: [
      ...(id === 0 &&
      hasUsualAddresses &&
      variables.named.agreed.some((one) => isUsualVariable(one.name))
        ? [USUAL]
        : []),
      ...templates,
      ...marks,
    ],
    addresses: hasUsualAddresses ? rows : described.addresses.map(addressKey),
    settings: hash('sha256', JSON.stringify([options, sentinel?.name])).slice(0, 16),
  };
}

/**
 * Without a record, as after version 2.0.0, the first server has `root`, and the others have `server-1` and so on. The first one also
 * stood for the addresses in all variables.
 */
function byPosition(
  root: string,
  servers: readonly ExecSetup[],
  identities: readonly Identity[],
): Holding[] {
  const found = new SystemDisk()
    .list(root)
    .filter(
      (name) =>
        /^server-\d+$/.test(name) || (DIRECTORY.test(name) && hasData(join(root, name), [])),
    );
  const listed = identities.filter((_, i) => typeof servers[i]?.described.id === 'number');
  const expected = listed.map((_, i) => (i === 0 ? ROOT : `server-${i}`));
  // `up` has created a directory for each server, so another number of them shows an edit.
  const isEdited =
    found.some((one) => !expected.includes(one)) ||
    (isOfUp(root) && found.length + 1 !== listed.length);
  return [ROOT, ...found].map((directory): Holding => {
    const own = isEdited
      ? []
      : directory === ROOT
        ? identities.filter((one, i) => i === 0 || !listed.includes(one))
        : [listed[expected.indexOf(directory)] as Identity];
    return {
      directory,
      marks: own.flatMap(({ marks }) => marks),
      addresses: own[0]?.addresses ?? [],
      isInUse: true,
    };
  });
}

/** @param taken - In lower case, as some file systems compare names. The result is added. */
function newDirectory(
  root: string,
  { name }: Identity,
  taken: string[],
  dataNames: readonly string[],
): string {
  for (let i = 0; ; i++) {
    const own =
      name === undefined
        ? `server-${i}`
        : `server-${name.replace(/\.$/, '._')}${i > 1 ? `-${i}` : ''}`;
    const directory = i === 0 ? ROOT : own;
    if (taken.includes(directory.toLowerCase()) || hasData(join(root, directory), dataNames))
      continue;
    taken.push(directory.toLowerCase());
    return directory;
  }
}
