/**
 * The script cache: compiled scripts by SHA-1.
 *
 * Scripts from SCRIPT LOAD stay until SCRIPT FLUSH. Of those from EVAL only the 500 most recently used are kept,
 * because programs that generate a new script for each call would otherwise fill the memory.
 *
 * Compiled code can take 35 times as much as its source. So a script from EVAL may lose its code, and is then compiled
 * again at its next call. Clients notice only when the source has to go too, which is the heap guard's last resort.
 */
import { createHash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { ByteViews, copied, withView } from '../../protocol/bytes/byte-views.js';
import { latin1, toLatin1 } from '../../protocol/bytes/bytes.js';
import { equalBytes, equalWords } from '../../protocol/bytes/compare.js';
import { NameMap } from '../../protocol/bytes/name-map.js';
import { type HeapCache, OLD_BYTES } from '../../runtime/heap.js';
import { bytesOf } from '../../scripting/compiler/code-size.js';
import type { Closure } from '../../scripting/machine/values.js';

/** Number of hexadecimal digits of a SHA-1. */
export const SHA_LENGTH = 40;
const MAX_FROM_EVAL = 500;
/** The limit for the compiled code of scripts from EVAL. The newest script keeps its code even if that is larger. */
const MAX_EVAL_CODE_BYTES = Math.min(64 * 1024 * 1024, OLD_BYTES / 8);
/** Measured memory of a cached script, apart from source and compiled code. */
const SCRIPT_BYTES = 550;
/** How many bodies of recent EVALs are kept as bytes, a power of two; and the length of the longest. */
const RECENT_SLOTS = 16;
const MAX_RECENT_BYTES = 2048;

export interface Script {
  readonly sha: string;
  /** The digits of `sha` as bytes, for fast comparison with arguments. */
  readonly digits: DataView;
  readonly body: string;
  /** Null when the compiled code was dropped. A running script has its own reference to it. */
  closure: Closure | null;
  /** Memory of the script without its compiled code, and of that code. */
  readonly sourceBytes: number;
  readonly codeBytes: number;
  /** See `ScriptSource.flags`. */
  readonly flags: number | null;
  /** Whether it was loaded by SCRIPT LOAD, and so is never evicted. */
  readonly isPinned: boolean;
}

interface RecentScript {
  readonly script: Script;
  readonly body: Uint8Array;
}

export function sha1Of(body: string): string {
  return createHash('sha1').update(body, 'latin1').digest('hex');
}

/** @param closure - The compiled `body`. @param isPinned - Whether the script must not be evicted. */
export function makeScript(
  body: string,
  closure: Closure,
  flags: number | null,
  isPinned: boolean,
): Script {
  const sha = sha1Of(body);
  const digits = new DataView(latin1(sha).buffer);
  const sourceBytes = SCRIPT_BYTES + body.length;
  const codeBytes = bytesOf(closure.code);
  return { sha, digits, body, closure, sourceBytes, codeBytes, flags, isPinned };
}

/** Computes a 32-bit key from the first eight digits. Two scripts rarely have the same. */
function prefixOf(digits: DataView, at: number): number {
  return (Math.imul(digits.getInt32(at), 31) + digits.getInt32(at + 4)) | 0;
}

/** Whether the 40 bytes at `at` are the script's SHA-1 in lower case. */
function isShaOf({ digits }: Script, view: DataView, at: number): boolean {
  return equalWords(digits, 0, view, at, SHA_LENGTH);
}

export class ScriptCache implements HeapCache {
  /** Scripts evicted since the last CONFIG RESETSTAT. */
  evicted = 0;

  private readonly loaded = new Map<string, Script>();
  private readonly fromEval = new LRUCache<string, Script>({
    max: MAX_FROM_EVAL,
    dispose: (script, _sha, reason) => {
      if (reason === 'evict') this.evicted++;
      this.forget(script);
    },
  });
  /** All scripts by source code, so that EVAL need not compute a SHA-1. */
  private readonly byBody = new NameMap<string, Script>();
  /** Scripts found by EVALSHA, by `prefixOf` their SHA-1, so that most lookups create no string. */
  private readonly byPrefix = new NameMap<number, Script>();
  /** Scripts found by EVAL, by the length of their body: to compare it is quicker than to make and hash a string. */
  private readonly recent: (RecentScript | null)[] = new Array(RECENT_SLOTS).fill(null);
  private readonly views = new ByteViews();
  private sourceBytes = 0;
  private loadedCodeBytes = 0;
  private evalCodeBytes = 0;
  private evalSourceBytes = 0;

  get size(): number {
    return this.byBody.size;
  }

  get all(): Script[] {
    return [...this.byBody.values()];
  }

  /** What counts for `maxmemory`. Code that may be dropped has its own limit, and must not displace keys. */
  get memoryBytes(): number {
    return this.sourceBytes + this.loadedCodeBytes;
  }

  get codeBytes(): number {
    return this.loadedCodeBytes + this.evalCodeBytes;
  }

  get heapBytes(): number {
    return this.sourceBytes + this.codeBytes;
  }

  /** @param sha - 40 digits in lower case. */
  find(sha: string): Script | undefined {
    return this.loaded.get(sha) ?? this.fromEval.get(sha);
  }

  /** Like `find`, for the 40 bytes at `start`, in upper or lower case. */
  findIn(bytes: Uint8Array, start: number): Script | undefined {
    const view = this.views.of(bytes);
    const prefix = prefixOf(view, start);
    const known = this.byPrefix.get(prefix);
    if (known !== undefined && isShaOf(known, view, start)) {
      if (!known.isPinned) this.fromEval.get(known.sha);
      return known;
    }
    const found = this.find(toLatin1(bytes, start, start + SHA_LENGTH).toLowerCase());
    if (found !== undefined && isShaOf(found, view, start)) this.byPrefix.set(prefix, found);
    return found;
  }

  /** Like `find`, but does not mark the script as recently used. */
  peek(sha: string): Script | undefined {
    return this.loaded.get(sha) ?? this.fromEval.peek(sha);
  }

  findByBody(body: string): Script | undefined {
    const script = this.byBody.get(body);
    // Marks it as recently used.
    if (script !== undefined) this.fromEval.get(script.sha);
    return script;
  }

  /** Like `findByBody`, for `bytes[start, end)`. */
  findByBodyIn(bytes: Uint8Array, start: number, end: number): Script | undefined {
    const length = end - start;
    const slot = length & (RECENT_SLOTS - 1);
    const recent = this.recent[slot];
    if (recent && equalBytes(recent.body, 0, recent.body.length, bytes, start, end)) {
      if (!recent.script.isPinned) this.fromEval.get(recent.script.sha);
      return recent.script;
    }
    const script = this.findByBody(toLatin1(bytes, start, end));
    // A slot keeps its script: two that took turns in it would copy their bodies at each call.
    if (script !== undefined && recent === null && length <= MAX_RECENT_BYTES) {
      this.recent[slot] = { script, body: withView(copied(bytes, start, end)) };
    }
    return script;
  }

  /** Adds a compiled script, in place of any from EVAL with the same body. */
  add(script: Script): void {
    this.fromEval.delete(script.sha);
    this.byBody.set(script.body, script);
    this.sourceBytes += script.sourceBytes;
    if (script.isPinned) {
      this.loaded.set(script.sha, script);
      this.loadedCodeBytes += script.codeBytes;
      return;
    }
    this.limitEvalCode(MAX_EVAL_CODE_BYTES - script.codeBytes);
    this.fromEval.set(script.sha, script);
    this.evalCodeBytes += script.codeBytes;
    this.evalSourceBytes += script.sourceBytes;
  }

  /** Drops the code of all scripts from EVAL. Without any, evicts the oldest of them, if they can make up for `bytes`. */
  shrink(bytes: number): boolean {
    if (this.evalCodeBytes > 0) {
      this.limitEvalCode(0);
      return true;
    }
    const evictable = this.evalSourceBytes;
    if (evictable < bytes) return false;
    // Each call may cost a garbage collection, so it frees at least a quarter.
    const goal = this.sourceBytes - Math.max(bytes, evictable / 4);
    while (this.sourceBytes > goal) this.fromEval.pop();
    return true;
  }

  /** `maxmemory-scripts`: evicts the oldest scripts from EVAL, until those that are left have at most `bytes`. 0 is no limit. */
  limitFromEval(bytes: number): void {
    while (bytes > 0 && this.evalSourceBytes > bytes) this.fromEval.pop();
  }

  clear(): void {
    this.fromEval.clear();
    this.loaded.clear();
    this.byBody.clear();
    this.byPrefix.clear();
    this.recent.fill(null);
    this.sourceBytes = 0;
    this.loadedCodeBytes = 0;
  }

  /** Drops the code of the least recently used scripts, until the others have at most `bytes` of it. */
  private limitEvalCode(bytes: number): void {
    for (const script of this.fromEval.rvalues() as Iterable<Script>) {
      if (this.evalCodeBytes <= bytes) return;
      if (script.closure !== null) this.evalCodeBytes -= script.codeBytes;
      script.closure = null;
    }
  }

  /** A script has left `fromEval`. */
  private forget(script: Script): void {
    this.byBody.delete(script.body);
    const prefix = prefixOf(script.digits, 0);
    if (this.byPrefix.get(prefix) === script) this.byPrefix.delete(prefix);
    const slot = script.body.length & (RECENT_SLOTS - 1);
    if (this.recent[slot]?.script === script) this.recent[slot] = null;
    this.sourceBytes -= script.sourceBytes;
    this.evalSourceBytes -= script.sourceBytes;
    if (script.closure !== null) this.evalCodeBytes -= script.codeBytes;
  }
}
