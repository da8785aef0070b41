/**
 * Determines which argument of a command's spec each word of a request is, so that a key or value that is spelled like
 * an option is not mistaken for one.
 *
 * It does not validate. The result is only accurate for a valid request, and the command itself rejects all others.
 */
import type { RequestArguments } from '../../datatypes/command/arguments.js';
import { parseSafeInteger } from '../../protocol/bytes/numbers.js';
import type { ArgumentSpec } from '../../protocol/spec.js';

/** Called for each value of an argument, which occupies the words from `start` up to, not including, `end`. */
export type ArgumentVisitor = (argument: ArgumentSpec, start: number, end: number) => void;

/** An argument at a fixed position, or options that may come in any order, by their keywords in lower case. */
type Step = ArgumentSpec | (readonly [keyword: string, option: ArgumentSpec])[];

/** The keywords with which an argument can begin. */
function keywordsOf({ arguments: parts = [], token, type }: ArgumentSpec): string[] {
  if (token !== undefined) return [token.toLowerCase()];
  return (type === 'block' ? leadingParts(parts) : parts).flatMap(keywordsOf);
}

/** Whether an argument always begins with a keyword. */
function isOption({ arguments: parts, token, type }: ArgumentSpec): boolean {
  if (token !== undefined || parts === undefined) return token !== undefined;
  return (type === 'block' ? leadingParts(parts) : parts).every(isOption);
}

/** The parts of a block, up to the first required one. */
function leadingParts(parts: readonly ArgumentSpec[]): readonly ArgumentSpec[] {
  const required = parts.findIndex(({ optional }) => !optional);
  return required === -1 ? parts : parts.slice(0, required + 1);
}

/** Commands also accept a nested option apart from its block, such as the ANY of `COUNT count [ANY]`. */
function withNested(option: ArgumentSpec): ArgumentSpec[] {
  const parts = option.type === 'block' ? (option.arguments ?? []) : [];
  return [option, ...parts.filter((part) => part.optional && isOption(part))];
}

function stepsOf(args: readonly ArgumentSpec[]): Step[] {
  if (args.length === 0) return [];
  const positional = args.findIndex((argument) => !isOption(argument));
  const options = positional === -1 ? args : args.slice(0, positional);
  // A required keyword on its own, such as the operation of BITOP, occurs exactly once.
  if (!options.some(({ optional }) => optional)) {
    return [...args.slice(0, 1), ...stepsOf(args.slice(1))];
  }
  const byKeyword = options
    .flatMap(withNested)
    .flatMap((option) => keywordsOf(option).map((keyword) => [keyword, option] as const));
  return [byKeyword, ...stepsOf(args.slice(options.length))];
}

function beginsWithInteger({ arguments: [first] = [], type }: ArgumentSpec): boolean {
  return type === 'block' && first ? beginsWithInteger(first) : type === 'integer';
}

/** Caches the steps of argument lists. */
export type StepCache = Map<readonly ArgumentSpec[], readonly Step[]>;

/** Matches one request. */
export class ArgumentMatcher {
  private readonly words: RequestArguments;
  private readonly cache: StepCache;
  private readonly visit: ArgumentVisitor;
  private at = 0;
  /** The value of the last argument such as `numkeys`, which is the length of the lists after it. */
  private count: number | null = null;

  constructor(words: RequestArguments, cache: StepCache, visit: ArgumentVisitor) {
    this.words = words;
    this.cache = cache;
    this.visit = visit;
  }

  /** Matches a list of arguments, beginning at the word `start`. */
  match(args: readonly ArgumentSpec[], start: number): void {
    this.at = start;
    const steps = this.cache.getOrInsertComputed(args, stepsOf);
    // Adjacent lists, such as the keys and IDs of XREAD, have the same length.
    if (args.length > 1 && args.every(({ multiple }) => multiple)) {
      this.count = (this.words.argc - start) / args.length;
    }
    for (const step of steps) {
      if (!Array.isArray(step)) this.argument(step);
      else while (this.argument(step.find(([keyword]) => this.isNext(keyword))?.[1]));
    }
  }

  private isNext(keyword: string): boolean {
    return this.at < this.words.argc && this.words.is(this.at, keyword);
  }

  /** Returns whether it has consumed any words. */
  private argument(argument: ArgumentSpec | undefined): boolean {
    const start = this.at;
    if (argument === undefined || start >= this.words.argc) return false;
    if (argument.token !== undefined) this.at++;
    let isProgress = this.value(argument);
    const isList = argument.multiple && !argument.multipleToken;
    for (let length = 1; isList && isProgress && this.continues(argument, length); length++) {
      isProgress = this.value(argument);
    }
    return this.at > start;
  }

  /** Whether the next word belongs to a list that has `length` values so far. */
  private continues(list: ArgumentSpec, length: number): boolean {
    if (this.at >= this.words.argc) return false;
    if (this.count !== null) return length < this.count;
    return !beginsWithInteger(list) || !Number.isNaN(this.nextInteger());
  }

  /** Returns whether it has consumed any words. */
  private value(argument: ArgumentSpec): boolean {
    const { arguments: parts = [], name, type } = argument;
    const start = this.at;
    if (type !== 'pure-token' && start >= this.words.argc) return false;
    if (type === 'block') this.match(parts, start);
    else if (type === 'oneof') {
      const chosen =
        parts.find((part) => keywordsOf(part).some((keyword) => this.isNext(keyword))) ??
        parts.find((part) => !isOption(part));
      // A spec may omit synonyms of its choices.
      if (!this.argument(chosen)) this.at++;
    } else if (type !== 'pure-token') {
      if (name.startsWith('num')) this.count = this.nextInteger();
      this.at++;
    }
    this.visit(argument, start, this.at);
    return this.at > start;
  }

  private nextInteger(): number {
    const { at, words } = this;
    return parseSafeInteger(words.buffer, words.start(at), words.end(at));
  }
}
