/** What Redis' forms of Valkey's commands share. Most rewrite their request, and leave the work to Valkey's command. */
import type { Call } from '../../../datatypes/command/call.js';
import type { Command } from '../../../datatypes/command/command.js';
import { HeapBytes } from '../../../datatypes/heap.js';
import { RequestWriter } from '../../../protocol/request-writer.js';
import type { ArgumentSpec, CommandSpec } from '../../../protocol/spec.js';
import type { Word, Words } from '../../../protocol/words.js';
import type { ServerEffects } from '../../context/effects.js';

/** `command` with another function, and changes to its spec. */
export function variant(
  command: Command,
  run: Command['run'],
  spec: Partial<CommandSpec> = {},
): Command {
  return { ...command, spec: { ...command.spec, ...spec }, run };
}

/** The arguments of a command, with `added` before the one of this name. */
export function argsWith({ spec }: Command, name: string, ...added: ArgumentSpec[]) {
  return {
    args: (spec.args ?? []).flatMap((arg) => (arg.name === name ? [...added, arg] : [arg])),
  };
}

/** The arguments of a command, with more choices in the one of this name. */
export function choicesWith({ spec }: Command, name: string, ...added: ArgumentSpec[]) {
  const widened = (arg: ArgumentSpec) => ({
    ...arg,
    arguments: [...(arg.arguments ?? []), ...added],
  });
  return { args: (spec.args ?? []).map((arg) => (arg.name === name ? widened(arg) : arg)) };
}

/** The arguments from `start` up to `end`. They are views of the request. */
export function wordsOf(call: Call, start: number, end: number): Word[] {
  call.heap.reserve(HeapBytes.object * (end - start));
  return [...call.wordsAfter([], start, end)];
}

/** Runs one of Valkey's commands with these words in place of the request, and propagates what it would. */
export function runAs(call: Call, command: Command, words: Words): void {
  const effects = call.effects as ServerEffects;
  const { request } = call;
  const { dirty } = effects;
  call.request = new RequestWriter().write(words);
  try {
    command.run(call);
  } finally {
    call.request = request;
  }
  if (effects.dirty > dirty && !effects.isReplaced) effects.propagateAs(words);
  effects.propagateNothing();
}

/** Reports a request that Valkey would refuse. A replica passes its primary's requests on as they are. */
export function usedRedisSyntax(call: Call): void {
  call.effects.usedNewerSyntax('translated');
}
