/** Some arguments of a request, by their indexes. A long list is outside V8's heap, so it needs no `HeapGuard.reserve`. */
import { type Word, type Words, wordsAfter } from '../../protocol/words.js';
import type { RequestArguments } from './arguments.js';

const MAX_ON_HEAP = 1024;

export class ArgumentList {
  length = 0;
  private indexes: number[] | Int32Array = [];

  push(i: number): void {
    const { indexes, length } = this;
    if (length >= MAX_ON_HEAP && length === indexes.length) {
      const wider = new Int32Array(2 * length);
      wider.set(indexes);
      this.indexes = wider;
    }
    this.indexes[this.length++] = i;
  }

  at(n: number): number {
    return this.indexes[n] as number;
  }

  *[Symbol.iterator](): Generator<number> {
    for (let n = 0; n < this.length; n++) yield this.at(n);
  }

  /** `head`, followed by these arguments of `call`. */
  wordsAfter(head: readonly Word[], call: RequestArguments): Words {
    return wordsAfter(head, this.length, (n) => call.bytes(this.at(n)));
  }
}
