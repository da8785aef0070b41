/** Puts into words what the recording proves about the keys that were read. It names no cause. */
import { exactDuration } from './format.js';
import type { CommandEvent, Deed, KeyName, KeyRead, KeyStep, Report } from './setup.js';
import { NearestNames } from './similar-keys.js';

/** Text, a command, or a name with the one that it should be compared with. */
export type Phrase = string | Deed | { readonly name: string; readonly other: string };

export interface Finding {
  readonly key: KeyName;
  /** The name of the command that has read it. */
  readonly command?: string | undefined;
  /** A few words for each fact that is less usual. */
  readonly labels: readonly string[];
  readonly sentences: readonly (readonly Phrase[])[];
  /** For a channel, which has no history. */
  readonly event?: CommandEvent;
}

/** Each miss is compared with all written keys. */
const MAX_COMPARED = 50;

/** Those of the clients' own commands come before those of scripts, and then those with a label, and the latest. */
export function findingsOf(report: Report): Finding[] {
  const written = Map.groupBy(report.written, ({ db, server }) => `${db} ${server}`);
  const names = new Map(
    [...written].map(([id, keys]) => [id, new NearestNames(keys.map(({ name }) => name))]),
  );
  const isOfScript = ({ deed }: KeyRead) => Number(deed.within === 'script');
  const reads = report.reads.toSorted((a, b) => isOfScript(a) - isOfScript(b));
  const compared = new Set(reads.filter(({ type }) => type === 'none').slice(0, MAX_COMPARED));
  const ranked = reads.map((read) => {
    const near = compared.has(read) ? names.get(`${read.db} ${read.server}`)?.to(read.name) : [];
    const finding = findingOf(read, near ?? [], report);
    // The scripts of a library try many keys that are optional.
    const isOptional =
      isOfScript(read) === 1 && read.type === 'none' && finding.labels.length === 1;
    return {
      finding,
      rank: (finding.labels.length === 0 || isOptional ? 2 : 0) + isOfScript(read),
    };
  });
  return [
    ...ofChannels(report),
    ...ranked.sort((a, b) => a.rank - b.rank).map((one) => one.finding),
  ];
}

function findingOf(read: KeyRead, near: readonly string[], { isOfTest }: Report): Finding {
  const { db, deed, earlier, isUnwritten, later, name, otherDbs, ttlMs, type } = read;
  const [key, isMissing] = [{ name, other: name }, type === 'none'];
  const place = db !== 0 || otherDbs.length > 0 ? ` in database ${db}` : '';
  const expiry = ttlMs < 0 ? 'no expiry' : `${exactDuration(ttlMs, 2)} to live`;
  const state = isMissing ? ` did not exist${place}.` : ` was a ${type}${place} with ${expiry}.`;
  const list = near.flatMap((one, i) => [i === 0 ? '' : ', ', { name: one, other: name }]);
  const sentences = [
    ['At ', deed, `${withinText(deed)}, `, key, state],
    otherDbs.length > 0 && [`It existed in database ${otherDbs.join(', ')} at that moment.`],
    isUnwritten && ['No recorded command had written it.'],
    ...earlier.map((step) => earlierText(step, read)),
    ...later.map(laterText),
    near.length > 0 && [
      `Similar keys written ${isOfTest ? 'during this test' : 'in this timeline'}: `,
      ...list,
      '.',
    ],
  ];
  const has = (test: (step: KeyStep) => unknown) => earlier.some(test);
  const labels = [
    isMissing && 'miss',
    otherDbs.length > 0 && 'in another database',
    has(({ kind }) => kind === 'expired' || kind === 'fieldsExpired') && 'expired',
    isMissing &&
      has(({ isBeforeTest, kind }) => !isBeforeTest && /deleted|emptied|evicted/.test(kind)) &&
      'deleted',
    !isMissing && has(({ isBeforeTest }) => isBeforeTest) && 'older than the test',
    has((step) => step.deed?.client === 'another worker') && 'another worker',
    later.some(({ afterFailureMs }) => afterFailureMs !== undefined) && 'written after the failure',
  ];
  return {
    key: read,
    command: deed.words[0],
    labels: labels.filter((one) => one !== false),
    sentences: sentences.filter((one) => one !== false),
  };
}

const withinText = ({ within }: Deed): string => within && ` in a ${within}`;
const actorText = (deed: Deed): Phrase[] => [deed, `${withinText(deed)} (${deed.client})`];

function ttlText({ ttlMs }: KeyStep): string {
  if (ttlMs === undefined) return '';
  return ttlMs < 0 ? ' That removed its TTL.' : ` That set a TTL of ${exactDuration(ttlMs, 2)}.`;
}

function earlierText(step: KeyStep, { earlier, type }: KeyRead): Phrase[] {
  const { deed, isBeforeTest, kind, offsetMs } = step;
  // A manual clock may stand still, or have been set back.
  const ago = offsetMs < 0 ? ` ${exactDuration(-offsetMs, 2)} earlier` : '';
  const end = `${ago}${isBeforeTest ? ', before this test began' : ''}.${ttlText(step)}`;
  const by = deed ? [' by ', ...actorText(deed)] : [' without a command'];
  const isLast = step === earlier.findLast((one) => one.kind === 'written');
  const reloaded = deed ? by : [' by a reset, restore or load'];
  const starts: Record<KeyStep['kind'], readonly Phrase[]> = {
    written: [isLast ? 'It was last written' : 'It was written', ...(deed ? by : reloaded)],
    retimed: ['Its expiry was changed', ...by],
    deleted: ['It was deleted', ...(deed ? by : reloaded)],
    expired: [step === earlier.at(-1) ? 'It had expired' : 'An older value had expired'],
    fieldsExpired: ['Expired fields were removed from it'],
    evicted: ['The server evicted it, or gave its slot away,'],
    emptied: [
      `Its database was ${type === 'none' ? 'emptied' : 'emptied and refilled'}`,
      ...reloaded,
    ],
    swapped: ['Its database was swapped', ...by],
    restarted: ['The server restarted'],
  };
  return [...starts[kind], end];
}

function laterText(step: KeyStep): Phrase[] {
  const { afterFailureMs, deed, isAfterTest } = step;
  const when =
    afterFailureMs === undefined
      ? ' wrote it after that read'
      : ` arrived ${exactDuration(Math.ceil(afterFailureMs), 2)} after the test had failed`;
  return [
    ...actorText(deed as Deed),
    `${when}${isAfterTest ? ', when it had already ended' : ''}.`,
  ];
}

/** A message that no client has got, if there were subscriptions to similar channels. */
function ofChannels({ events }: Report): Finding[] {
  const commands = (events ?? []).filter((event) => event.kind === 'command');
  const named = (name: RegExp) => commands.filter(({ words }) => name.test(words[0] ?? ''));
  const event = named(/^s?publish$/i).at(-1);
  if (event?.reply !== ':0\r\n' || event.node !== '') return [];
  const [, other = ''] = event.words;
  const channels = named(/^s?subscribe$/i).flatMap(({ words }) => words.slice(1));
  const [name] = new NearestNames(channels).to(other);
  const sentences: Phrase[][] = [[{ ...event, within: '' }, ' reached no subscriber.']];
  if (name !== undefined)
    sentences.push(['The timeline has a subscription to ', { name, other }, '.']);
  const key = { db: event.db, name: other };
  return [{ key, event, labels: name === undefined ? [] : ['no subscriber'], sentences }];
}
