/**
 * Keys as a tree of their prefixes, up to each colon.
 *
 * Every key is counted, but a folder keeps only its first keys and subfolders, so that millions fit in a browser. The
 * two have separate limits: a rare prefix is not crowded out by keys beside it.
 */

const FOLDER_LIMIT = 500;
/** Keys and folders in one tree, beyond which only its first level grows. */
const TREE_LIMIT = 100_000;
const MAX_DEPTH = 12;

export class Folder {
  /** The whole prefix, with its last colon. */
  readonly prefix: string;
  /** All keys with the prefix. */
  count = 0;
  /** The keys with the prefix that are neither in `keys` nor in `folders`. */
  hidden = 0;
  limit = FOLDER_LIMIT;
  /** In order. */
  readonly keys: string[] = [];
  readonly folders = new Map<string, Folder>();
  /** The number of keys that this folder and its subfolders hold, if it is the root of a scan. */
  private stored = 0;

  constructor(prefix: string) {
    this.prefix = prefix;
  }

  /** A key of each subfolder, and then its own. */
  get samples(): string[] {
    return [...[...this.folders.values()].flatMap(({ anyKey }) => anyKey ?? []), ...this.keys];
  }

  private get anyKey(): string | undefined {
    return this.keys[0] ?? this.folders.values().next().value?.anyKey;
  }

  /** @param key - Begins with the prefix. */
  add(key: string): void {
    let folder: Folder | undefined = this;
    for (let depth = 0; folder !== undefined; depth++) {
      folder.count++;
      const end: number = depth < MAX_DEPTH ? key.indexOf(':', folder.prefix.length) + 1 : 0;
      const known: Folder | undefined =
        end === 0 ? undefined : folder.folders.get(key.slice(0, end));
      folder = known ?? this.store(folder, key, end);
    }
  }

  /** Gives `folder` the key, or the subfolder `key[0, end)`, which is returned. */
  private store(folder: Folder, key: string, end: number): Folder | undefined {
    const siblings = end === 0 ? folder.keys.length : folder.folders.size;
    const hasRoom = siblings < folder.limit && (folder === this || this.stored < TREE_LIMIT);
    if (hasRoom) this.stored++;
    else folder.hidden++;
    if (end === 0) return void folder.insert(key, hasRoom);
    if (!hasRoom) return undefined;
    const child = new Folder(key.slice(0, end));
    folder.folders.set(child.prefix, child);
    return child;
  }

  /** Without room, the last key in order gives way, so that the list has no gaps whatever order a scan has. */
  private insert(key: string, hasRoom: boolean): void {
    const { keys } = this;
    if (!hasRoom && compare(key, keys.at(-1) ?? '') >= 0) return;
    let [low, high] = [0, keys.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compare(keys[middle] ?? '', key) < 0) low = middle + 1;
      else high = middle;
    }
    keys.splice(low, 0, key);
    if (!hasRoom) keys.pop();
  }

  /** Forgets a key that was deleted. */
  remove(key: string): void {
    const child = this.folders.get(key.slice(0, key.indexOf(':', this.prefix.length) + 1));
    const index = this.keys.indexOf(key);
    if (child !== undefined) child.remove(key);
    else if (index >= 0) this.keys.splice(index, 1);
    else this.hidden = Math.max(0, this.hidden - 1);
    if (child?.count === 0) this.folders.delete(child.prefix);
    this.count = Math.max(0, this.count - 1);
  }

  /** Empties the folder for a scan of its own, which keeps more. */
  enlarge(): void {
    this.limit = Math.max(FOLDER_LIMIT, this.keys.length, this.folders.size) + FOLDER_LIMIT;
    this.folders.clear();
    Object.assign(this, { count: 0, hidden: 0, stored: 0, keys: [] });
  }
}

const isDigit = (code: number) => code >= 0x30 && code <= 0x39;

function digitsFrom(name: string, start: number): number {
  let end = start;
  while (isDigit(name.charCodeAt(end))) end++;
  return end - start;
}

/** By bytes, but of two numbers the shorter is first. `Intl.Collator` would take most of a scan's time. */
function compare(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  const [inA, inB] = [digitsFrom(a, at), digitsFrom(b, at)];
  const isNumber = (inA > 0 && inB > 0) || isDigit(a.charCodeAt(at - 1));
  if (isNumber && inA !== inB) return inA - inB;
  return a < b ? -1 : Number(a > b);
}

export interface TreeRow {
  /** `more` stands for the hidden keys of `folder`. */
  readonly kind: 'folder' | 'key' | 'more';
  /** The key, or the prefix. */
  readonly name: string;
  /** The end of the name that the rows above do not show. */
  readonly label: string;
  readonly depth: number;
  /** The row's own folder; for a key, the one that it is shown in. */
  readonly folder: Folder;
  readonly isOpen: boolean;
}

/** The rows that are shown. A folder with one child is shown as that child. */
export function treeRows(folder: Folder, isOpen: (one: Folder) => boolean, depth = 0): TreeRow[] {
  const row = (kind: TreeRow['kind'], name: string) => ({
    kind,
    name,
    label: name.slice(folder.prefix.length),
    depth,
    folder,
    isOpen: false,
  });
  const children = [...folder.folders.values()].map(onlyDescendant);
  const folders = children.filter((child) => typeof child !== 'string');
  const keys = [...children.filter((child) => typeof child === 'string'), ...folder.keys];
  const rows = folders
    .sort((a, b) => compare(a.prefix, b.prefix))
    .flatMap((child) => {
      const head = { ...row('folder', child.prefix), folder: child, isOpen: isOpen(child) };
      return head.isOpen ? [head, ...treeRows(child, isOpen, depth + 1)] : [head];
    })
    .concat(keys.sort(compare).map((key) => row('key', key)));
  if (folder.hidden === 0) return rows;
  // Subfolders are kept as the scan finds them, so a list of too many has gaps: that is said first.
  const more = row('more', folder.prefix);
  return folder.folders.size >= folder.limit ? [more, ...rows] : [...rows, more];
}

function onlyDescendant(folder: Folder): Folder | string {
  if (folder.hidden > 0 || folder.folders.size + folder.keys.length !== 1) return folder;
  const [child] = folder.folders.values();
  return child === undefined ? (folder.keys[0] ?? folder) : onlyDescendant(child);
}
