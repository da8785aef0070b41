/**
 * Divides a term or a list of tags into the parts that valkey-search scores, each with frequencies of its own.
 *
 * A stemmed term has three: the word, its stem, and all inflected forms together. An inflected word is in two of them,
 * which favors the exact form. Of the words or tags that fit a prefix, suffix or fuzzy term, only one counts.
 */
import type { TagFieldIndex } from '../index/fields.js';
import { fitsAffix, type TextIndex } from '../index/text-index.js';
import { Cost, type CpuSteps } from '../store/work-budget.js';
import { stemOf } from '../text/analyzer.js';
import { type Lookup, type QueryEvaluator, THE_ONLY_FIELD } from './evaluation.js';
import type { ScoredNode, TagNode, TermNode } from './filter.js';
import { searchedFields } from './matcher.js';

const BYTES_PER_PART = 512;

export interface ScoredPart {
  /** The same on all shards. */
  readonly name: string;
  readonly lookups: readonly Lookup[];
}

/** A document gets the best score of each list, and their sum. */
export type PartLists = (readonly ScoredPart[])[];

type Names = readonly Pick<Lookup, 'name'>[];

/** @param found - The distinct words or tags that the node stands for. */
export function* partsOf(
  evaluator: QueryEvaluator,
  node: ScoredNode,
  found: Names,
): CpuSteps<PartLists> {
  return node.kind === 'word'
    ? wordParts(evaluator.index.textIndex, node, found)
    : yield* tagParts(evaluator, node, found);
}

function wordParts(textIndex: TextIndex, term: TermNode, found: Names): PartLists {
  const { analyzer, heap, terms } = textIndex;
  const { form, text } = term;
  heap.reserve(BYTES_PER_PART * found.length);
  const searched = searchedFields(textIndex, term);
  const word = (name: string, fields = searched) => ({
    name: `word ${name}`,
    lookups: [{ terms, name, fields }],
  });
  if (form !== 'stemmed' && form !== 'root') return [found.map(({ name }) => word(name))];

  const stem = stemOf(text);
  const fields = textIndex.fields.map(({ isStemmed }, i) => isStemmed && searched[i] === true);
  const lookups = found
    .filter(({ name }) => name !== stem && analyzer.indexedStem(name) === stem)
    .map(({ name }) => ({ terms, name, fields }));
  return [
    [word(text)],
    stem === text ? [] : [word(stem, fields)],
    [{ name: `${form} ${text}`, lookups }],
  ];
}

function* tagParts(
  { budget, index }: QueryEvaluator,
  { field, patterns }: TagNode,
  found: Names,
): CpuSteps<PartLists> {
  const { terms } = index.field<TagFieldIndex>(field);
  const lists: PartLists = [];
  // A repeated tag counts once.
  for (const { form, text } of new Map(
    patterns.map((one) => [one.form + one.text, one]),
  ).values()) {
    const parts: ScoredPart[] = [];
    for (const { name } of form === 'exact' ? [{ name: text }] : found) {
      if (budget.shouldYield(Cost.lookup)) yield;
      if (!fitsAffix(form, text, name)) continue;
      index.keyspace.heap.reserve(BYTES_PER_PART + name.length);
      parts.push({ name: `@${field} ${name}`, lookups: [{ terms, name, fields: THE_ONLY_FIELD }] });
    }
    lists.push(parts);
  }
  return lists;
}
