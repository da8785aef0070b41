/** Parses the YAML of a Compose file. All scalars become strings. */
import {
  type Alias,
  type Document,
  isAlias,
  isNode,
  isPair,
  isScalar,
  LineCounter,
  type Node,
  parseAllDocuments,
  visit,
} from 'yaml';
import { unreadable } from '../../project/small-files.js';
import { isPlainObject } from '../../runtime/checks.js';

export type YamlMap = Readonly<Record<string, unknown>>;

/** Appended to a key whose value has the tag `!override` or `!reset`. */
export const REPLACES = '!';
const MAX_COPIED_NODES = 100_000;

type Fail = (node: Node, reason: string) => never;

export function asMap(value: unknown): YamlMap {
  return isPlainObject(value) ? (value as YamlMap) : {};
}

export function asList(value: unknown): unknown[] {
  return [value ?? []].flat();
}

/** @throws {Error} When it is invalid. The message has the line's number but not its text, which may be a password. */
export function readYamlDocuments(path: string, text: string): YamlMap[] {
  const lineCounter = new LineCounter();
  const failAt = (offset: number | undefined, reason: string) => {
    throw unreadable(path, `line ${lineCounter.linePos(offset ?? 0).line}: ${reason}`);
  };
  const fail: Fail = (node, reason) => failAt(node.range?.[0], reason);
  const documents = parseAllDocuments(text, {
    schema: 'failsafe',
    customTags: ['null'],
    merge: true,
    lineCounter,
    logLevel: 'error',
    prettyErrors: false,
    // The package's own check takes quadratic time.
    uniqueKeys: false,
  });
  return documents.map((document) => {
    for (const { pos, message } of document.errors) failAt(pos[0], message.replace(/\b: .*/s, ''));
    checkAliases(document, fail);
    checkAndMarkKeys(document, fail);
    try {
      return asMap(document.toJS({ maxAliasCount: -1 }));
    } catch (error) {
      throw unreadable(path, (error as Error).message);
    }
  });
}

/** The package's own limit counts the uses of an anchor whatever its size, so it would reject ordinary files. */
function checkAliases(document: Document, fail: Fail): void {
  const anchors = new Map<string, { node: Exclude<Node, Alias>; size: number }>();
  let copied = 0;
  const sizeOf = (node: unknown): number => {
    if (isPair(node)) return sizeOf(node.key) + sizeOf(node.value);
    if (!isNode(node)) return 0;
    if (isAlias(node)) {
      const { node: source, size } =
        anchors.get(node.source) ?? fail(node, 'The alias has no anchor');
      // The package's own method takes quadratic time.
      node.resolve = () => source;
      copied += size;
      return copied > MAX_COPIED_NODES ? fail(node, 'The aliases expand to too many values') : size;
    }
    // An alias within its own anchor never ends.
    if (node.anchor) anchors.set(node.anchor, { node, size: Number.POSITIVE_INFINITY });
    const items: unknown[] = isScalar(node) ? [] : node.items;
    const size = items.reduce((sum: number, item) => sum + sizeOf(item), 1);
    if (node.anchor && anchors.get(node.anchor)?.node === node)
      anchors.set(node.anchor, { node, size });
    return size;
  };
  sizeOf(document.contents);
}

function checkAndMarkKeys(document: Document, fail: Fail): void {
  visit(document, {
    Map(_, map) {
      const keys = new Set<unknown>();
      for (const pair of map.items) {
        const { key, value } = pair;
        if (!isScalar(key) || typeof key.value !== 'string') continue;
        if (keys.has(key.value)) fail(key, 'The key is repeated');
        keys.add(key.value);
        const tag = isNode(value) ? value.tag : undefined;
        if (tag === '!reset' || tag === '!override') key.value += REPLACES;
        if (tag === '!reset') pair.value = null;
        if (isScalar(value) && value.type === 'PLAIN' && typeof value.value === 'string' && !tag)
          value.value = asComposePrints(value.value);
      }
    },
  });
}

/** Compose parses a value without quotes and prints it again, so a container gets `7` for the password `007`. */
function asComposePrints(text: string): string {
  if (/^(True|TRUE|False|FALSE)$/.test(text)) return text.toLowerCase();
  if (/^\d{4}-\d\d-\d\d$/.test(text)) return `${text} 00:00:00 +0000 UTC`;
  const [, sign, digits = ''] = /^(?!_)([-+]?)([\w.+-]{1,99})$/.exec(text) ?? [];
  const plain = digits.replaceAll('_', '').replace(/^0(?=[0-7]+$)/, '0o');
  if (/^(0x[\da-f]+|0o[0-7]+|0b[01]+|[1-9]\d*)$/i.test(plain) && BigInt(plain) < 2n ** 64n)
    return `${sign === '-' ? '-' : ''}${BigInt(plain)}`;
  const number = Number(sign + plain);
  if (!/^(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(plain) || !Number.isFinite(number)) return text;
  const isShort = number === 0 || (Math.abs(number) >= 1e-4 && Math.abs(number) < 1e6);
  return isShort ? String(number) : number.toExponential().replace(/(?<=e.)\d$/, '0$&');
}
