/**
 * The manifest of the AOF: the list of its files, in the order in which they are read.
 *
 * Each line is a file: `file <name> seq <number> type <letter>`. Other keys are ignored. There is at most one base
 * file (b), with incremental files (i) for the changes after it. History files (h) were replaced by a rewrite and are
 * not deleted yet. Names are byte strings with one character per byte.
 */
import { latin1, toLatin1 } from '../../protocol/bytes/bytes.js';
import { fileWord, quoted, splitWords } from '../../protocol/split-words.js';

const AofFileType = { base: 'b', history: 'h', increment: 'i' } as const;
type AofFileType = (typeof AofFileType)[keyof typeof AofFileType];

export interface AofFile {
  readonly name: string;
  readonly sequence: number;
  readonly type: AofFileType;
}

/** The manifest is invalid. Each entry is a line for the log. */
export class ManifestError extends Error {
  readonly entries: readonly string[];

  constructor(entries: readonly string[]) {
    super(entries.join(' '));
    this.entries = entries;
  }
}

/** Length of the longest line including its end, in bytes. */
const MAX_LINE_BYTES = 1024;
const FATAL = '\n*** FATAL AOF MANIFEST FILE ERROR ***\n';

export class AofManifest {
  base: AofFile | null = null;
  /** Files that a rewrite replaced, the latest first. */
  history: AofFile[] = [];
  increments: AofFile[] = [];
  /** The greatest sequence numbers used so far. */
  baseSequence = 0;
  incrementSequence = 0;

  /** Whether no file contains data. */
  get isEmpty(): boolean {
    return this.base === null && this.increments.length === 0;
  }

  /** The files with data, in the order in which they are read. */
  get files(): readonly AofFile[] {
    return this.base === null ? this.increments : [this.base, ...this.increments];
  }

  /** The file that new commands are appended to. */
  get lastIncrement(): AofFile | null {
    return this.increments.at(-1) ?? null;
  }

  lists(name: string): boolean {
    return [...this.files, ...this.history].some((file) => file.name === name);
  }

  copy(): AofManifest {
    const copy = new AofManifest();
    copy.base = this.base;
    copy.history = [...this.history];
    copy.increments = [...this.increments];
    copy.baseSequence = this.baseSequence;
    copy.incrementSequence = this.incrementSequence;
    return copy;
  }

  /**
   * Adds a new base file. The previous one becomes history.
   *
   * @param prefix - The setting `appendfilename`.
   */
  addBase(prefix: string, format: 'rdb' | 'aof'): AofFile {
    if (this.base !== null) this.retire(this.base);
    this.baseSequence++;
    const name = `${prefix}.${this.baseSequence}.base.${format}`;
    this.base = { name, sequence: this.baseSequence, type: AofFileType.base };
    return this.base;
  }

  /** Uses an existing file as the base: one from a version without manifests. */
  adoptBase(name: string): void {
    this.baseSequence = 1;
    this.base = { name, sequence: 1, type: AofFileType.base };
  }

  /** Adds a new incremental file. */
  addIncrement(prefix: string): AofFile {
    this.incrementSequence++;
    const name = `${prefix}.${this.incrementSequence}.incr.aof`;
    const file = { name, sequence: this.incrementSequence, type: AofFileType.increment };
    this.increments.push(file);
    return file;
  }

  /** Moves all incremental files but the last `kept` to the history. */
  retireIncrements(kept: number): void {
    const retired = this.increments.splice(0, Math.max(0, this.increments.length - kept));
    for (const file of retired.reverse()) this.retire(file);
  }

  private retire(file: AofFile): void {
    this.history.unshift({ ...file, type: AofFileType.history });
  }

  /** The manifest as text. */
  toString(): string {
    const files = [...(this.base === null ? [] : [this.base]), ...this.history, ...this.increments];
    return files.map(lineOf).join('');
  }

  /**
   * Parses a manifest, given as a byte string.
   *
   * @throws {ManifestError} When it is invalid.
   */
  static parse(text: string): AofManifest {
    if (text === '') throw new ManifestError([FATAL, 'Found an empty AOF manifest\n']);
    const manifest = new AofManifest();
    for (let at = 0, number = 1; at < text.length; number++) {
      const end = text.indexOf('\n', at);
      if (end === -1 || end - at >= MAX_LINE_BYTES) {
        throw new ManifestError([FATAL, 'The AOF manifest file contains too long line\n']);
      }
      const line = text.slice(at, end);
      at = end + 1;
      if (line.startsWith('#')) continue;
      const problem = manifest.read(line.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, ''));
      if (problem !== null) {
        const shown = line.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, '');
        throw new ManifestError([
          FATAL,
          `Reading the manifest file, at line ${number}\n`,
          `>>> '${shown}'\n`,
          `${problem}\n`,
        ]);
      }
    }
    return manifest;
  }

  /** Adds the file of a line. Returns an error message, or null. */
  private read(line: string): string | null {
    const read = readLine(line);
    if (typeof read === 'string') return read;
    switch (read.type) {
      case AofFileType.base:
        if (this.base !== null) return 'Found duplicate base file information';
        this.base = read;
        this.baseSequence = read.sequence;
        return null;
      case AofFileType.history:
        this.history.push(read);
        return null;
      default:
        if (read.sequence <= this.incrementSequence) return 'Found a non-monotonic sequence number';
        this.increments.push(read);
        this.incrementSequence = read.sequence;
        return null;
    }
  }
}

/** The file that a name stands for, if `addBase` or `addIncrement` could have made it with this prefix. */
export function fileNamed(name: string, prefix: string): AofFile | null {
  if (name === prefix) return { name, sequence: 1, type: AofFileType.base };
  const rest = name.startsWith(prefix) ? name.slice(prefix.length) : '';
  const [, sequence, base] = /^\.([1-9]\d*)\.(?:(base)\.(?:rdb|aof)|incr\.aof)$/.exec(rest) ?? [];
  if (sequence === undefined) return null;
  return {
    name,
    sequence: Number(sequence),
    type: base ? AofFileType.base : AofFileType.increment,
  };
}

/** Whether the text of a manifest has nothing left, as after a file system repair. */
export function isBlank(text: string): boolean {
  return /^[\0\s]*$/.test(text);
}

const INVALID = 'Invalid AOF manifest file format';

/** Parses a line. Returns the file, or an error message. */
function readLine(line: string): AofFile | string {
  // Valkey, and versions up to 0.8.0, write a name with apostrophes without quotes.
  const readable = line.replace(/(?<=^file )(?!'\S*' )[^\s"]*'[^\s"]*(?= seq )/, quoted);
  const words = splitWords(latin1(readable))?.map((word) =>
    toLatin1(Uint8Array.from(word), 0, word.length),
  );
  if (words === undefined || words.length < 6 || words.length % 2 !== 0) return INVALID;
  let [name, sequence, type] = ['', 0, ''];
  for (let i = 0; i < words.length; i += 2) {
    const value = words[i + 1] ?? '';
    const key = words[i]?.toLowerCase();
    if (key === 'file') {
      if (value.includes('/')) return "File can't be a path, just a filename";
      name = value;
    } else if (key === 'seq') {
      sequence = Number.parseInt(value, 10) || 0;
    } else if (key === 'type') {
      type = value.slice(0, 1);
    }
  }
  if (name === '' || sequence === 0 || type === '') return INVALID;
  if (!isFileType(type)) return 'Unknown AOF file type';
  return { name, sequence, type };
}

function isFileType(letter: string): letter is AofFileType {
  return letter === 'b' || letter === 'h' || letter === 'i';
}

function lineOf({ name, sequence, type }: AofFile): string {
  return `file ${fileWord(name)} seq ${sequence} type ${type}\n`;
}
