/**
 * What this server has beyond the reference of the differential tests, which is a Valkey 9.1 or 9.2. They leave it out.
 *
 * It is declared where it is defined: a command or an argument by a `since` of 9.2.0 or later or of `valkey-ts`,
 * and a parameter by `since` among its flags.
 */
import type { ArgumentSpec, CommandSpec } from '../../protocol/spec.js';
import { ACL_CATEGORIES, aclCategories } from '../../server/command-table/facts.js';
import { COMMANDS } from '../../server/commands/index.js';
import { ALL_NAMES, PARAMETERS, parameterNamed } from '../../server/config/parameters/table.js';
import { storedFacts } from './command-facts.js';
import { isReferenceCurrent } from './reference.js';

const IS_CURRENT = isReferenceCurrent();

/** Whether a `since` names a version after the reference's, or this server. */
export function isNewer(since: string | undefined, referenceMinor = IS_CURRENT ? 2 : 1): boolean {
  const [major = 0, minor = 0] = (since ?? '').split('.').map(Number);
  return since === 'valkey-ts' || major > 9 || (major === 9 && minor > referenceMinor);
}

const SPECS: ReadonlyMap<string, CommandSpec> = new Map(
  COMMANDS.flatMap((command) => [command, ...(command.subcommands ?? [])]).map(({ spec }) => [
    spec.name,
    spec,
  ]),
);
const SHARED_SPECS = [...SPECS.values()].filter(({ since }) => !isNewer(since));

/** The full names of the commands that both servers have. */
export const SHARED_COMMANDS: readonly string[] = SHARED_SPECS.map(({ name }) => name);

/** The ACL categories that both servers have. */
export const SHARED_CATEGORIES: readonly string[] = ACL_CATEGORIES.filter((category) =>
  SHARED_SPECS.some((spec) => aclCategories(spec).includes(category)),
);

/** @param name - A full name, such as `acl|roles`. */
export function isNewerCommand(name: string): boolean {
  return isNewer(SPECS.get(name.toLowerCase())?.since);
}

export function isNewerParameter(name: string): boolean {
  const parameter = parameterNamed(name);
  return parameter !== undefined && isNewer(PARAMETERS.get(parameter)?.since);
}

/** Parameters that take more values than the reference's, so that their errors differ too. */
export const WIDENED_PARAMETERS: readonly string[] = IS_CURRENT
  ? []
  : [
      'cluster-replica-no-failover',
      'cluster-slave-no-failover',
      'commandlog-reply-larger-than',
      'commandlog-request-larger-than',
      'notify-keyspace-events',
      'rdbcompression',
    ];

/** The names and aliases of the parameters that both servers have. */
export const SHARED_PARAMETERS: readonly string[] = ALL_NAMES.filter(
  (name) => !isNewerParameter(name),
);

function newerTokens(args: readonly ArgumentSpec[] = [], isInNewer = false): string[] {
  return args.flatMap(({ arguments: inner, since, token }) => {
    const isNew = isInNewer || isNewer(since);
    return [...(isNew && token ? [token.toLowerCase()] : []), ...newerTokens(inner, isNew)];
  });
}

const ARITIES = new Map([...storedFacts()].map(([name, { info }]) => [name, Number(info[0])]));

/** Whether a request names a newer command or option, or has more words than only the reference's arity allows. */
export function usesNewerSyntax(request: readonly string[]): boolean {
  const words = request.map((word) => word.toLowerCase());
  const spec = SPECS.get(`${words[0]}|${words[1]}`) ?? SPECS.get(words[0] ?? '');
  if (spec === undefined) return false;
  if (isNewer(spec.since)) return true;
  const arity = ARITIES.get(spec.name) ?? spec.arity;
  if (!IS_CURRENT && arity !== spec.arity && words.length > arity) return true;
  return newerTokens(spec.args).some((token) => words.includes(token));
}
