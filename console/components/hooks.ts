/** Loading, polling, and the address of the page. */
import { useCallback, useEffect, useMemo, useReducer, useState } from 'preact/hooks';
import { hasCode } from '../data/replies.js';

/** The error of a load that is still waiting. */
export const LATE = new Error('Waiting for the server.');
const LATE_MS = 3000;

/** `Problem` shows all of it but the value. */
export interface Loaded<T> {
  /** The last value, which stays while another is loaded. */
  readonly value: T | undefined;
  readonly error: Error | undefined;
  /** When `value` was loaded. */
  readonly atMs: number | undefined;
  reload(): void;
}

/**
 * Runs `load` whenever one of `inputs` changes.
 *
 * @param periodMs - If given, it runs again after this time, while the page is visible. That ends when ACL rejects it,
 *   as each attempt would count as a denial in ACL LOG and in the metrics.
 * @param triggers - A change of one runs it again too, but the value stays meanwhile.
 */
export function useLoad<T>(
  load: () => Promise<T>,
  inputs: unknown[],
  periodMs?: number,
  triggers: unknown[] = [],
): Loaded<T> {
  const subject = useMemo(() => ({}), inputs);
  const [state, setState] = useState<Partial<Loaded<T>> & { subject?: object; isLate?: boolean }>(
    {},
  );
  const [round, reload] = useReducer((count: number, _: unknown) => count + 1, 0);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isWanted = true;
    const again = () => {
      if (periodMs !== undefined && isWanted) timer = setTimeout(tick, periodMs);
    };
    const update = (change: typeof state) => {
      if (!isWanted) return;
      setState((old) => ({ ...(old.subject === subject && old), subject, ...change }));
    };
    const run = async () => {
      timer = setTimeout(() => update({ isLate: true }), LATE_MS);
      const result = await load().then(
        (value) => ({ value, error: undefined, atMs: Date.now() }),
        (error: Error) => ({ error }),
      );
      clearTimeout(timer);
      update({ ...result, isLate: false });
      if (!hasCode(result.error, 'NOPERM', 'WRONGPASS')) again();
    };
    const tick = () => (document.hidden ? again() : void run());
    void run();
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [subject, round, ...triggers]);
  const { atMs, error, isLate, value } = state.subject === subject ? state : ({} as typeof state);
  return { atMs, error: error ?? (isLate ? LATE : undefined), value, reload: () => reload(null) };
}

/** Returns a function that renders the component again, at most once per `ms`: for state that changes in place. */
export function useRedraw(ms = 0): () => void {
  const [, redraw] = useReducer((count: number, _: unknown) => count + 1, 0);
  const state = useMemo(() => ({ isPending: false }), []);
  return useCallback(() => {
    if (state.isPending) return;
    state.isPending = true;
    setTimeout(() => {
      state.isPending = false;
      redraw(null);
    }, ms);
  }, []);
}

/** The address of a page, such as `#keys/0/user:7`. The parts are byte strings. */
export function linkTo(...parts: readonly (string | number)[]): string {
  return `#${parts.map((part) => encodeURIComponent(part).replaceAll('%3A', ':')).join('/')}`;
}

export function useRoute(): string[] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = () => setHash(location.hash);
    follow();
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  try {
    return hash.slice(1).split('/').map(decodeURIComponent);
  } catch {
    return [];
  }
}

/** For a list of buttons: Up, Down, Home and End move the focus among them. */
export function moveFocus(event: KeyboardEvent, selector: string): void {
  const items = [...(event.currentTarget as HTMLElement).querySelectorAll<HTMLElement>(selector)];
  const at = items.indexOf(event.target as HTMLElement);
  const to = { ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: items.length - 1 }[event.key];
  if (to === undefined) return;
  event.preventDefault();
  items[to]?.focus();
}
