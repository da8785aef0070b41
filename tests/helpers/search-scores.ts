/** Random ranked queries, and a naive scorer that reads every word of every document. */
import { oneOf } from './one-of.js';

/** A document has a list of words for some of these fields. `c` is not stemmed. */
const FIELDS = ['a', 'b', 'c'];
const WORDS = ['run', 'run', 'runs', 'running', 'red', 'red', 'rod', 'blue'];
const TERMS = {
  runs: (word, field) => (field === 'c' ? word === 'runs' : word.startsWith('run')),
  red: (word) => word === 'red',
  blue: (word) => word === 'blue',
  'ru*': (word) => word.startsWith('ru'),
  '*ing': (word) => word.endsWith('ing'),
  '%rad%': (word) => word === 'red' || word === 'rod',
};

const idf = ({ count, having }) => Math.log2(1 + count / having);
const bm25 = ({ count, frequency, having, length, mean }) =>
  (Math.log(1 + (count - having + 0.5) / (having + 0.5)) * frequency * 2.2) /
  (frequency + 1.2 * (0.25 + (0.75 * length) / mean));

export const SCORERS = {
  BM25STD: bm25,
  'BM25STD.TANH': bm25,
  BM25: (term) =>
    (term.frequency * idf(term)) / (term.frequency + (Math.fround(1.2) * (1 + term.mean)) / 2),
  TFIDF: (term) => (term.frequency * idf(term)) / term.max,
  'TFIDF.DOCNORM': (term) => (term.frequency * idf(term)) / term.length,
  DISMAX: (term) => term.frequency,
  DOCSCORE: () => 0,
};

export function rankedSchema({ a, b, c }): string {
  return `SCHEMA a TEXT WEIGHT ${a} b TEXT WEIGHT ${b} c TEXT NOSTEM WEIGHT ${c}`;
}

/** Changes one of `size` documents in the map, and returns the command that does the same. */
export function randomWrite(random, documents: Map<string, object>, size: number): string[] {
  const key = `k${random.int(size)}`;
  const field = oneOf(random, FIELDS);
  const { [field]: _, ...rest } = documents.get(key) ?? {};
  const kind = random.int(8);
  documents.delete(key);
  if (kind === 0) return ['DEL', key];
  if (kind === 1) {
    if (Object.keys(rest).length > 0) documents.set(key, rest);
    return ['HDEL', key, field];
  }
  const words = Array.from({ length: random.int(12) }, () => oneOf(random, WORDS));
  documents.set(key, { ...rest, [field]: words });
  const text = words.join(oneOf(random, [' ', ', the ']));
  return ['HSET', key, field, kind === 2 ? text.toUpperCase() : text];
}

/** A tree of `{ text, matches(document) }`, with `fits(word, field)` in a term and `operands` in other nodes. */
export function randomRankedQuery(random, depth = 3) {
  const kind =
    depth === 0 ? 'leaf' : oneOf(random, ['leaf', 'and', 'or', 'or', 'not', 'optional', 'weight']);
  if (kind === 'leaf') return randomLeaf(random);
  const x = randomRankedQuery(random, depth - 1);
  const y = randomRankedQuery(random, depth - 1);
  const operands = [x, y];
  const both = (document) => x.matches(document) && y.matches(document);
  if (kind === 'and') return { text: `(${x.text}) (${y.text})`, matches: both, operands };
  if (kind === 'optional')
    return { text: `(${x.text}) ~(${y.text})`, matches: x.matches, operands };
  if (kind === 'weight')
    return {
      text: `((${x.text}) (${y.text}))=>{$weight:0.3}`,
      matches: both,
      operands,
      weight: 0.3,
    };
  if (kind === 'not') {
    const matches = (document) => x.matches(document) && !y.matches(document);
    return { text: `(${x.text}) -(${y.text})`, matches, operands: [x] };
  }
  const matches = (document) => x.matches(document) || y.matches(document);
  return { text: `(${x.text})|(${y.text})`, matches, operands, isUnion: true };
}

function randomLeaf(random) {
  const fields = oneOf(random, [FIELDS, FIELDS, ['a'], ['b', 'c']]);
  const scope = fields === FIELDS ? '' : `@${fields.join('|')}:`;
  const term = (test) => ({
    fits: (word, field) => fields.includes(field) && test(word, field),
    fitsAnywhere: test,
    matches: (document) =>
      fields.some((field) => document[field]?.some((word) => test(word, field))),
  });
  if (random.int(4) > 0) {
    const [text, test] = oneOf(random, Object.entries(TERMS));
    return { text: scope + text, isExpansion: /[*%]/.test(text), ...term(test) };
  }
  const words = Array.from({ length: 2 + random.int(2) }, () => oneOf(random, WORDS));
  return {
    text: `${scope}"${words.join(' ')}"`,
    operands: words.map((own) => term((word) => word === own)),
    matches: (document) =>
      fields.some((field) => ` ${document[field]?.join(' ')} `.includes(` ${words.join(' ')} `)),
  };
}

/** The keys and scores of all matches, best first. */
export function naiveRanking(documents: Map<string, object>, weights, query, scorer: string) {
  const all = [...documents.values()];
  const lengthOf = (document) => Object.values(document).flat().length;
  const mean = all.reduce((sum, one) => sum + lengthOf(one), 0) / all.length;
  const frequencyOf = (document, fits) => {
    let sum = 0;
    for (const field of FIELDS)
      for (const word of document[field] ?? []) if (fits(word, field)) sum += weights[field];
    return sum;
  };
  const share = (node, document) => {
    if (!node.matches(document)) return 0;
    if (node.operands !== undefined) {
      const shares = node.operands.map((operand) => share(operand, document));
      if (node.isUnion && scorer === 'DISMAX') return Math.max(...shares);
      return (node.weight ?? 1) * shares.reduce((sum, one) => sum + one);
    }
    if (!scorer.startsWith('BM25STD')) return termScore(document, node.fits);
    if (!node.isExpansion) return termScore(document, node.fitsAnywhere);
    const found = FIELDS.flatMap(
      (field) => document[field]?.filter((word) => node.fits(word, field)) ?? [],
    );
    return Math.max(...found.map((own) => termScore(document, (word) => word === own)));
  };
  const termScore = (document, fits) => {
    const frequency = frequencyOf(document, fits);
    if (frequency === 0) return 0;
    const max = Math.max(...WORDS.map((own) => frequencyOf(document, (word) => word === own)));
    const having = all.filter((one) =>
      FIELDS.some((field) => one[field]?.some((word) => fits(word, field))),
    ).length;
    return SCORERS[scorer]({
      count: all.length,
      frequency,
      having,
      length: lengthOf(document),
      max,
      mean,
    });
  };
  const finished = (sum) => ({ DOCSCORE: 1, 'BM25STD.TANH': Math.tanh(sum / 4) })[scorer] ?? sum;
  return [...documents]
    .filter(([, document]) => query.matches(document))
    .map(([key, document]) => [key, finished(share(query, document))])
    .sort(([a, x], [b, y]) => y - x || a.length - b.length || (a < b ? -1 : 1));
}
