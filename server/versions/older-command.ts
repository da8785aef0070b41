/** A command as the pinned version has it: its spec, and the features that it lacks. */
import type { RequestArguments } from '../../datatypes/command/arguments.js';
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { ArgumentSpec, CommandSpec } from '../../protocol/spec.js';
import {
  type Change,
  firstVersion,
  type RequestForm,
  type Versioned,
} from '../../protocol/versions.js';
import type { Emulation } from '../context/emulation.js';
import { ArgumentMatcher, type StepCache } from './argument-matcher.js';

/** Patterns see only this much of a value, so that a long script is not copied for each request. */
const MAX_MATCHED_BYTES = 4096;

/** A feature that a request uses and the pinned version lacks. */
export interface MissingFeature {
  /** For the log, such as `EXPIRE with NX`. It contains no user data. */
  readonly title: string;
  readonly versions: Versioned;
  /** The error that the pinned version returns. */
  readonly error: Refusal;
}

export type Situation = Readonly<Record<NonNullable<RequestForm['onlyIn']>, boolean>>;

/** How often an argument occurs in a request, and the index after its last word. */
interface Occurrence {
  readonly count: number;
  readonly end: number;
}

export class OlderCommand {
  /** The newest spec. */
  readonly spec: CommandSpec;
  /** Whether the pinned version has the command. */
  readonly exists: boolean;
  /** The changes that came after the pinned version. */
  readonly changes: readonly Change[];
  readonly arityChange: Change | undefined;
  private readonly emulation: Emulation;
  /** The arguments that came after the pinned version, each with the argument whose version it has. */
  private readonly newerArguments = new Map<ArgumentSpec, Versioned>();
  private readonly steps: StepCache = new Map();

  constructor(spec: CommandSpec, emulation: Emulation) {
    this.spec = spec;
    this.emulation = emulation;
    this.exists = emulation.has(spec);
    this.changes = (spec.changes ?? []).filter(
      (change) => !emulation.has(change) && emulation.has({ since: change.removedIn ?? '1.0.0' }),
    );
    this.arityChange = this.changes.find(({ arity }) => arity !== undefined);
    this.findNewerArguments(spec.args);
  }

  private findNewerArguments(args: readonly ArgumentSpec[] = [], inherited?: Versioned): void {
    for (const argument of args) {
      const versions = this.emulation.has(argument) ? inherited : argument;
      const isGroup = argument.token === undefined && argument.arguments !== undefined;
      // The keyword that a request uses says more than the name of its group.
      if (isGroup || versions === undefined) this.findNewerArguments(argument.arguments, versions);
      else this.newerArguments.set(argument, versions);
    }
  }

  /** The command's name for the log, such as `CLIENT LIST`. */
  get title(): string {
    return this.spec.name.toUpperCase().replace('|', ' ');
  }

  get hasChanged(): boolean {
    return this.changes.length > 0 || this.newerArguments.size > 0;
  }

  /** Whether a request may have to be rejected before it is queued. */
  get isCheckedEarly(): boolean {
    return !this.exists || this.arityChange !== undefined;
  }

  /** The spec that COMMAND and COMMAND DOCS describe. */
  olderSpec(): CommandSpec {
    const { deprecatedSince, history, replacedBy, ...spec } = this.spec;
    const has = (since: string) => this.emulation.has({ since });
    const past = history?.filter(([since]) => has(since)) ?? [];
    const arity = this.arityChange?.arity ?? spec.arity;
    return {
      ...this.dated(spec),
      arity,
      args: this.olderArguments(spec.args ?? []),
      // Without arguments there are no keys, as in EXEC before it had conditions.
      ...(arity === 1 && { keys: [], flags: spec.flags.filter((flag) => !flag.endsWith('keys')) }),
      ...(past.length > 0 && { history: past }),
      ...(deprecatedSince &&
        has(deprecatedSince) && { deprecatedSince, replacedBy: replacedBy ?? '' }),
    };
  }

  private olderArguments(args: readonly ArgumentSpec[]): ArgumentSpec[] {
    return args
      .filter((argument) => this.emulation.has(argument))
      .map((argument) => ({
        ...this.dated(argument),
        ...(argument.arguments && { arguments: this.olderArguments(argument.arguments) }),
      }));
  }

  /** Sets `since` to the version of the emulated product. */
  private dated<T extends Versioned>(feature: T): T {
    if (feature.redisSince === undefined && feature.actualSince === undefined) return feature;
    return { ...feature, since: firstVersion(feature, this.emulation.name) };
  }

  /** The argument forms and options of a request that the pinned version lacks. */
  missingIn(words: RequestArguments, situation: Situation): MissingFeature[] {
    const { args = [], name, optionError = SYNTAX_ERROR } = this.spec;
    const occurrences = new Map<string, Occurrence>();
    const matched = new Map<RequestForm, string>();
    const options = new Map<ArgumentSpec, MissingFeature>();
    const matcher = new ArgumentMatcher(words, this.steps, (argument, start, end) => {
      const count = 1 + (occurrences.get(argument.name)?.count ?? 0);
      occurrences.set(argument.name, { count, end });
      const versions = this.newerArguments.get(argument);
      if (versions !== undefined) {
        const title = `${this.title} with ${argument.token ?? `the ${argument.name} argument`}`;
        options.set(argument, { title, versions, error: optionError });
      }
      for (const { form } of this.changes) {
        if (!form?.matches?.includes(argument.name) || matched.has(form)) continue;
        const value = toLatin1(
          words.buffer,
          words.start(start),
          Math.min(words.end(start), words.start(start) + MAX_MATCHED_BYTES),
        );
        if (form.matches[0].test(value)) matched.set(form, value);
      }
    });
    matcher.match(args, name.includes('|') ? 2 : 1);
    const forms: MissingFeature[] = [];
    for (const change of this.changes) {
      const { form } = change;
      if (form === undefined || (form.matches && !matched.has(form))) continue;
      if ((form.onlyIn && !situation[form.onlyIn]) || !fits(form, occurrences, words.argc))
        continue;
      const { error = optionError } = form;
      forms.push({
        title: `${this.title} ${form.title}`,
        versions: change,
        error: typeof error === 'function' ? error(matched.get(form) ?? '') : error,
      });
    }
    return [...forms, ...options.values()];
  }
}

function fits(form: RequestForm, found: ReadonlyMap<string, Occurrence>, argc: number): boolean {
  const { continuesAfter, has = [], omits, repeats } = form;
  if (omits !== undefined && found.has(omits)) return false;
  if (repeats !== undefined && (found.get(repeats)?.count ?? 0) < 2) return false;
  if (continuesAfter !== undefined && (found.get(continuesAfter)?.end ?? argc) >= argc)
    return false;
  return has.every((name) => found.has(name));
}
