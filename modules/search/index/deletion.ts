/** Deletes the documents of an index in steps: the DD of FT.DROPINDEX. */
import type { ModuleHost } from '../../module.js';
import type { Steps } from '../../work.js';
import { Cost, WorkBudget } from '../store/work-budget.js';
import { failure } from '../syntax/arguments.js';
import type { SearchIndex } from './search-index.js';

const NOT_PRIMARY = failure('READONLY The server has become a replica');
const DELETION_COST = 8 * Cost.document;

/**
 * Goes once through the documents, so one that is added meanwhile may stay.
 *
 * @param isOwn - Whether this server may delete a key. Others are left.
 */
export function deleteDocuments(
  { writer }: ModuleHost<unknown>,
  index: SearchIndex,
  isOwn = (_key: string) => true,
): Steps<void> {
  const { documents } = index;
  const budget = new WorkBudget();
  function* steps(): Steps<void> {
    yield* index.catchUp();
    for (let document = 0, { end } = documents; document < end; document++) {
      if (budget.shouldYield(documents.has(document) ? DELETION_COST : Cost.lookup)) yield;
      yield* writer.whilePaused();
      if (!writer.isPrimary) throw NOT_PRIMARY;
      if (!documents.has(document)) continue;
      const key = documents.keyOf(document);
      if (isOwn(key)) writer.deleteKey(index.database, key);
    }
  }
  return index.whileOpen(steps());
}
