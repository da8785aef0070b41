/** FT.TAGVALS on this server: the distinct tags of a field. */

import { TextSet } from '../../../protocol/bytes/text-map.js';
import type { TagFieldIndex } from '../index/fields.js';
import { fieldNamed } from '../index/schema.js';
import { Cost, type CpuSteps, WorkBudget } from '../store/work-budget.js';
import { failure } from '../syntax/arguments.js';
import type { QueryScope } from './matches.js';

const BYTES_PER_TAG = 128;

export function tagValues(scope: QueryScope, alias: string): CpuSteps<string[]> {
  if (fieldNamed(scope.index.schema, alias).type !== 'TAG') throw failure('Not a tag field');
  return scope.index.whileOpen(collect(scope, alias));
}

function* collect({ accepts, index }: QueryScope, alias: string): CpuSteps<string[]> {
  yield* index.catchUp();
  const { documents, keyspace } = index;
  const { terms } = index.field<TagFieldIndex>(alias);
  const budget = new WorkBudget();
  const tags = new TextSet();
  const add = (tag: string) => {
    keyspace.heap.reserve(BYTES_PER_TAG + tag.length);
    tags.add(tag);
  };
  for (const tag of accepts ? [] : terms.sorted.withPrefix('')) {
    add(tag);
    if (budget.shouldYield(Cost.document)) yield;
  }
  // Only some keys count, so their tags are read one document after the other.
  for (let document = 0; accepts && document < documents.end; document++) {
    if (documents.has(document) && accepts(documents.keyBytes(document))) {
      for (const term of terms.termsOf(document, 0)) add(terms.nameOf(term));
    }
    if (budget.shouldYield(Cost.document)) yield;
  }
  return [...tags];
}
