/** Facts about commands from COMMAND and COMMAND DOCS, in a form that can be compared between two servers. */
import { readFileSync } from 'node:fs';
import { Decoder, type ReplyValue } from '../../protocol/reply-decoder.js';
import { connect } from './wire.js';

/** Facts about one command, without prose (summary, complexity, history, notes), which differs from Valkey's. */
export interface CommandFacts {
  /** arity, flags, first, last, step, ACL categories, tips, key specs. */
  readonly info: readonly unknown[];
  /** since, group, arguments, … as flat lists of names and values. */
  readonly docs: Readonly<Record<string, unknown>>;
}

const PROSE = new Set(['summary', 'complexity', 'history', 'subcommands', 'notes']);

/** Converts a flat list of names and values, as RESP2 sends a map, and leaves out prose. */
function fields(flat: readonly unknown[]): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (let i = 0; i < flat.length; i += 2) {
    const name = String(flat[i]);
    if (PROSE.has(name)) continue;
    result[name] =
      name === 'arguments' ? list(flat[i + 1]).map((one) => fields(list(one))) : flat[i + 1];
  }
  return result;
}

function list(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new TypeError(`Not an array: ${JSON.stringify(value)}`);
  return value;
}

function addInfo(value: unknown, into: Map<string, readonly unknown[]>): void {
  const [name, ...facts] = list(value);
  const subcommands = list(facts.pop());
  const keys = list(facts.pop()).map((key) => fields(list(key)));
  into.set(String(name), [...facts, keys]);
  for (const subcommand of subcommands) addInfo(subcommand, into);
}

function addDocs(flat: readonly unknown[], into: Map<string, Record<string, unknown>>): void {
  for (let i = 0; i < flat.length; i += 2) {
    const docs = list(flat[i + 1]);
    into.set(String(flat[i]), fields(docs));
    const at = docs.indexOf('subcommands');
    if (at !== -1) addDocs(list(docs[at + 1]), into);
  }
}

/** Facts by full name, from the replies (in RESP2) of COMMAND and COMMAND DOCS. */
export function commandFacts(info: ReplyValue, docs: ReplyValue): Map<string, CommandFacts> {
  const infos = new Map<string, readonly unknown[]>();
  for (const one of list(info)) addInfo(one, infos);
  const allDocs = new Map<string, Record<string, unknown>>();
  addDocs(list(docs), allDocs);
  const facts = new Map<string, CommandFacts>();
  for (const [name, one] of infos) facts.set(name, { info: one, docs: allDocs.get(name) ?? {} });
  return facts;
}

/** The facts of a running server. */
export async function factsAt(port: number): Promise<Map<string, CommandFacts>> {
  const wire = await connect(port);
  const decoder = new Decoder();
  for (const reply of await wire.pipeline([['COMMAND'], ['COMMAND', 'DOCS']])) decoder.add(reply);
  wire.close();
  return commandFacts(decoder.next() as ReplyValue, decoder.next() as ReplyValue);
}

/** The recorded facts of Valkey 9.1.2, by full name. */
export function storedFacts(): ReadonlyMap<string, CommandFacts> {
  const file = new URL('../../../tests/fixtures/command-facts.jsonl', import.meta.url);
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  return new Map(lines.map((line): [string, CommandFacts] => JSON.parse(line)));
}
