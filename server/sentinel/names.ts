/** Host names for a Sentinel's logic, which cannot wait: it gets the last answer, and is told when a new one differs. */
import { LRUCache } from 'lru-cache';
import type { ServerContext } from '../context/context.js';
import { lookUpNameOrClaim } from '../context/system-lookup.js';

/** The minimum time between the lookups of a name. */
const VALID_MS = 1000;
const MAX_NAMES = 100_000;

interface KnownName {
  /** Kept when a lookup fails, because servers must be reached while DNS is down. */
  ip: string;
  /** The last answer as text; null until the first lookup completes. */
  answer: string | null;
  askedAtMs: number;
  lookup: Promise<string> | null;
}

/** @param staleMs - For how long an outdated address may have been given out. */
type NameListener = (name: string, ips: readonly string[], staleMs: number) => void;

export class SentinelNames {
  private readonly context: ServerContext;
  private readonly changed: NameListener;
  private readonly known = new LRUCache<string, KnownName>({
    maxSize: MAX_NAMES,
    sizeCalculation: (_, name) => 1 + (name.length >> 8),
  });

  constructor(context: ServerContext, changed: NameListener) {
    this.context = context;
    this.changed = changed;
  }

  /** The last IP address of a name; empty if it never had one. Refreshes it in the background. */
  ipOf(name: string): string {
    const known = this.known.get(name);
    const nowMs = this.context.clock.elapsedMs();
    if (known === undefined || nowMs - known.askedAtMs >= VALID_MS) void this.resolve(name);
    return known?.ip ?? '';
  }

  /** Whether the first lookup of a name is pending. */
  isResolving(name: string): boolean {
    return this.known.get(name)?.answer === null;
  }

  /** Looks a name up. @returns Its IP address; empty if it never had one. */
  resolve(name: string): Promise<string> {
    const known = this.known.get(name) ?? { ip: '', answer: null, askedAtMs: 0, lookup: null };
    this.known.set(name, known);
    known.lookup ??= this.refresh(name, known);
    return known.lookup;
  }

  private async refresh(name: string, known: KnownName): Promise<string> {
    const { clock, network } = this.context;
    known.askedAtMs = clock.elapsedMs();
    const { ips } = await network.resolver.lookUp(name, lookUpNameOrClaim);
    const before = known.answer;
    known.lookup = null;
    known.answer = ips.toSorted().join();
    known.ip = ips[0] ?? known.ip;
    if (known.answer !== before)
      this.changed(name, ips, clock.elapsedMs() - known.askedAtMs + VALID_MS);
    return known.ip;
  }
}
