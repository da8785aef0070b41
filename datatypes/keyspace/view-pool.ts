/** Reused objects of a keyspace that show values of one type, so that most commands need not create any. */
import type { Keyspace } from './keyspace.js';

const MAX_KEPT = 16;

export abstract class ViewPool<T> {
  /** See `Keyspace.forgetViews`. */
  static readonly isView = true;

  private readonly views: T[] = [];

  protected abstract create(keyspace: Keyspace): T;

  /** Object number `i`, to be opened anew. Commands that work with several values at once number them. */
  at(keyspace: Keyspace, i: number): T {
    let view = this.views[i];
    if (view === undefined) {
      view = this.create(keyspace);
      if (i < MAX_KEPT) this.views[i] = view;
    }
    return view;
  }
}
