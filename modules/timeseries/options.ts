/** The options of a series, as words. */
import { ENCODINGS, type Labels, POLICIES, type Policy, type SeriesOptions } from './series.js';
import { failure, isTime, type Words } from './words.js';

/** Of all names and values of a series. Queries take labels to V8's heap. */
export const MAX_LABEL_BYTES = 64 * 1024;

const BAD_RETENTION = failure("Couldn't parse RETENTION");
const BAD_ENCODING = failure('unknown ENCODING parameter');
const BAD_CHUNK_SIZE = failure(
  'CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]',
);
const BAD_POLICY = failure('Unknown DUPLICATE_POLICY');
const BAD_IGNORE = failure("Couldn't parse IGNORE");
export const BAD_LABELS = failure(
  "Couldn't parse LABELS: they are pairs of texts that are not empty, of at most 64 KiB in all",
);

/** Clients send these after LABELS. In capitals, they end the labels. */
const AFTER_LABELS = /^(RETENTION|ENCODING|CHUNK_SIZE|DUPLICATE_POLICY|ON_DUPLICATE|IGNORE)$/;

export function readPolicy(words: Words): Policy {
  return words.oneOf(POLICIES, BAD_POLICY);
}

/** Reads one option with its arguments. */
export function readOption(words: Words, into: Partial<SeriesOptions>): void {
  if (words.accept('retention')) into.retention = words.amount(BAD_RETENTION);
  else if (words.accept('labels')) into.labels = readLabels(words);
  else if (words.accept('duplicate_policy')) into.policy = POLICIES.indexOf(readPolicy(words));
  else if (words.accept('chunk_size')) {
    into.chunkSize = words.amount(BAD_CHUNK_SIZE);
    if (!isChunkSize(into.chunkSize)) throw BAD_CHUNK_SIZE;
  } else if (words.accept('ignore')) {
    into.ignoredTime = words.amount(BAD_IGNORE);
    into.ignoredValue = words.double(BAD_IGNORE) + 0;
    if (!isDistance(into.ignoredValue)) throw BAD_IGNORE;
  } else {
    // The word ENCODING may be left out.
    const otherwise = words.accept('encoding') ? BAD_ENCODING : words.unexpected();
    into.encoding = ENCODINGS.indexOf(words.oneOf(ENCODINGS, otherwise));
  }
}

function readLabels(words: Words): Labels {
  const labels = new Map<string, string>();
  while (words.hasMore && labels.size < MAX_LABEL_BYTES) {
    const name = words.text(BAD_LABELS);
    if (AFTER_LABELS.test(name)) {
      words.at--;
      break;
    }
    labels.set(name, words.text(BAD_LABELS));
  }
  if (!areLabels(labels)) throw BAD_LABELS;
  return labels;
}

/** The words that `readOption` reads as these options. */
export function wordsOf(options: SeriesOptions): (string | Uint8Array)[] {
  const { chunkSize, encoding, ignoredTime, ignoredValue, labels, policy, retention } = options;
  return [
    ...[
      'RETENTION',
      `${retention}`,
      'ENCODING',
      `${ENCODINGS[encoding]}`,
      'CHUNK_SIZE',
      `${chunkSize}`,
    ],
    ...['DUPLICATE_POLICY', `${POLICIES[policy]}`, 'IGNORE', `${ignoredTime}`, `${ignoredValue}`],
    ...['LABELS', ...[...labels].flat().map((text) => Buffer.from(text, 'latin1'))],
  ];
}

export function areValid(options: SeriesOptions): boolean {
  const { chunkSize, encoding, ignoredTime, ignoredValue, labels, policy, retention } = options;
  const hasNumbers =
    isTime(retention) && isChunkSize(chunkSize) && isTime(ignoredTime) && isDistance(ignoredValue);
  return hasNumbers && encoding in ENCODINGS && policy in POLICIES && areLabels(labels);
}

export function areLabels(labels: Labels): boolean {
  let bytes = 0;
  for (const [name, value] of labels)
    bytes += name === '' || value === '' ? Infinity : name.length + value.length;
  return bytes <= MAX_LABEL_BYTES;
}

export function isChunkSize(bytes: number): boolean {
  return bytes % 8 === 0 && bytes >= 48 && bytes <= 1_048_576;
}

export function isDistance(value: number): boolean {
  return value >= 0 && value < Infinity;
}
