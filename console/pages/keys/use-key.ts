/** Reads a key for its view: the facts, the first page of the value, and more on request. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { useLoad } from '../../components/hooks.js';
import type { KeySource } from '../../connection/key-source.js';
import { mayBeEncoded } from '../../data/decoding.js';
import { ALL, type ScanFilter } from '../../data/filter.js';
import { type Reading, readPages, readWhole, type Value } from '../../data/values.js';

/** A string that looks encoded is read whole up to this size, as a part of it cannot be decoded. */
const MAX_ENCODED_BYTES = 4 * 1024 * 1024;

/** @param revision - A change of it reads the key again, as many pages as were shown. */
export function useKey(source: KeySource, db: number, name: string, revision: number) {
  const { live } = source;
  const [filter, setFilter] = useState<ScanFilter>(ALL);
  /** Whether the user has asked for a value of any size. */
  const [isLarge, setLarge] = useState(false);
  const [round, setRound] = useState(0);
  const reload = () => setRound((old) => old + 1);
  const ifGone = useRef<(() => void) | null>(null);
  const readFacts = async () => ({ onGone: ifGone.current, ...(await source.facts(db, name)) });
  const facts = useLoad(readFacts, [], undefined, [revision, round]);
  useEffect(() => {
    const { onGone, type } = facts.value ?? {};
    if (onGone === ifGone.current) ifGone.current = null;
    if (type === 'none') onGone?.();
  }, [facts.value]);
  const type = facts.value?.type;
  const shown = useMemo(() => ({ pages: 1, before: null as Value | null }), [type, filter]);

  function* read(before: Value | null): Reading<Value> {
    const value = yield* readPages(name, `${type}`, filter, before ? 1 : shown.pages, before);
    const isEncoded = value.length <= MAX_ENCODED_BYTES && mayBeEncoded(value.text ?? '');
    if (type !== 'string' || value.next === null || !(isLarge || isEncoded)) return value;
    const text = yield* readWhole(name, type);
    return { ...value, length: text.length, text, next: null };
  }
  const load = async () => {
    const { before } = shown;
    shown.before = null;
    if (type === undefined) return undefined;
    return live ? live.run(db, name, () => read(before), isLarge) : source.value(db, name, type);
  };
  const value = useLoad(load, [shown], undefined, [revision, round, isLarge]);
  return {
    facts: facts.value,
    factsAtMs: facts.atMs,
    value: value.value,
    atMs: value.atMs,
    error: facts.error ?? value.error,
    filter,
    setFilter,
    again: () => read(null),
    loadMore() {
      Object.assign(shown, { pages: shown.pages + 1, before: value.value });
      value.reload();
    },
    loadLarge: () => setLarge(true),
    reload,
    /** Reads the key again, and calls `onGone` if it no longer exists. */
    reloadOr(onGone: () => void) {
      ifGone.current = onGone;
      reload();
    },
  };
}
