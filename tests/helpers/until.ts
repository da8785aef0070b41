/** Waits for what another process, or the disk, does in its own time. */
import { setTimeout as sleep } from 'node:timers/promises';

const LOOK_MS = 10;
/** Long enough for a busy machine. In the quick tier, it ends before the runner's limit, which tells less. */
const PATIENCE_MS = process.env.QUICK_TIER_ONLY ? 45_000 : 60_000;

/**
 * Resolves when `holds` returns true.
 *
 * @param what - For the error: what is waited for. By default the source of `holds`.
 * @throws {Error} When that does not happen in time.
 */
export async function until(
  holds: () => boolean | Promise<boolean>,
  what = String(holds),
): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`Waited in vain for ${what}`);
    await sleep(LOOK_MS);
  }
}

/** Asks until the reply matches. @throws {Error} As `until` does, with the last reply. */
export async function untilReply(ask: () => Promise<unknown>, wanted: RegExp): Promise<void> {
  let last = '';
  const matches = async () => {
    last = String(await ask());
    return wanted.test(last);
  };
  try {
    await until(matches, String(wanted));
  } catch (cause) {
    throw new Error(`The last reply was ${last}`, { cause });
  }
}
