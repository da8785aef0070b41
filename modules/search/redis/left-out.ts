/** Errors for the features of Redis that valkey-ts lacks. */
import { type ArgumentReader, failure } from '../syntax/arguments.js';

export function leftOut(what: string) {
  return failure(`ERR ${what} is not supported by valkey-ts`);
}

/** @throws {Refusal} When the next word is one of these options. */
export function refuseOptions({ keyword }: ArgumentReader, options: readonly string[]): void {
  if (options.includes(keyword)) throw leftOut(keyword);
}

/** Reads the value of LANGUAGE. */
export function readLanguage(words: ArgumentReader): void {
  if (!words.accept('ENGLISH')) throw leftOut(`The language \`${words.next()}\``);
}
