/** What a path selects in a document, in any dialect. */
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import type { Blocks } from '../tree/blocks.js';
import type { Node } from '../tree/nodes.js';
import { PLACE_BYTES, type Place } from './place.js';

/** What commands know of a path. */
export interface PathFacts {
  /** Whether it begins with `$`. Commands then answer for every match. */
  readonly isJsonPath: boolean;
  /** Whether it is `$` or `.`, the only spellings that can create or delete a key. */
  readonly isRoot: boolean;
  /** Whether it has only single names and indexes, and so selects one place at most. */
  readonly isPlain: boolean;
  /** Whether it can come to a place by several ways. */
  readonly mayRepeat: boolean;
  /** The path's first mistake, also within a filter. */
  readonly error: Refusal | null;
}

/**
 * What the matches are for. In valkey-json, for `delete` and `set`, a name below a value that is no object is an error.
 * For `set`, so is a missing member, unless it is the last step.
 */
export type Purpose = 'read' | 'delete' | 'set';

/** A member that JSON.SET is to add. */
export interface Vacancy {
  readonly object: Place;
  readonly name: Node;
}

export interface WalkOptions {
  /** Default: whether the path begins with `$`. */
  readonly isJsonPath?: boolean;
  /** Whether to repeat the mistakes of valkey-json: for a request from a primary or an AOF. */
  readonly isObeyed?: boolean;
  /** Gets the matches one by one, and `matches` stays empty. */
  readonly visit?: (place: Place) => void;
}

export abstract class PathMatches {
  /** In the order of the path. A union can select a place twice. */
  readonly matches: Place[] = [];
  readonly vacancies: Vacancy[] = [];
  /** The number of matches, also of those that were only visited. */
  count = 0;
  /** The depth of the deepest value that the walk came to. */
  depth = 0;
  /** The error that ended the walk. Matches that were found before are kept. */
  error: Refusal | null = null;
  readonly isJsonPath: boolean;
  /** Whether valkey-json may select other places. */
  differsFromValkey = false;

  protected readonly blocks: Blocks;
  protected readonly options: WalkOptions;
  private readonly mayRepeat: boolean;

  constructor(blocks: Blocks, path: PathFacts, options: WalkOptions) {
    this.blocks = blocks;
    this.options = options;
    this.mayRepeat = path.mayRepeat;
    this.isJsonPath = options.isJsonPath ?? path.isJsonPath;
  }

  /** The matches, each place once. */
  get places(): Place[] {
    return this.distinct(this.matches);
  }

  /** The objects that have a vacancy, each once. */
  get vacantObjects(): Place[] {
    return this.distinct(this.vacancies.map(({ object }) => object));
  }

  protected add(place: Place): void {
    this.count++;
    if (this.options.visit !== undefined) return this.options.visit(place);
    this.blocks.heap.reserve(PLACE_BYTES * place.depth);
    this.matches.push(place);
  }

  protected addVacancy(object: Place, name: Node): void {
    this.blocks.heap.reserve(PLACE_BYTES * (1 + object.depth));
    this.vacancies.push({ object, name });
    this.depth = Math.max(this.depth, object.depth + 1);
  }

  protected isNewIn(seen: Set<Place>, place: Place): boolean {
    this.blocks.heap.reserve(2 * PLACE_BYTES * place.depth);
    return seen.size < seen.add(place.identity).size;
  }

  private distinct(places: Place[]): Place[] {
    if (!this.mayRepeat) return places;
    const seen = new Set<Place>();
    return places.filter((place) => this.isNewIn(seen, place));
  }
}
