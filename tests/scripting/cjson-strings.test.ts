import t from 'tap';
import { refusalOf, startServer } from '../helpers/server.js';

const DECODE = 'return cjson.decode(ARGV[1])';

t.test('cjson.decode finds escapes and the end at any position of a string', async (t) => {
  const { call } = await startServer(t);
  const texts = Array.from({ length: 40 }, (_, i) =>
    ['', '"', '\\', '\n', 'é'].map((special) => `${'x'.repeat(i)}${special}${'y'.repeat(i)}`),
  ).flat();
  t.strictSame(await call('EVAL', DECODE, 0, JSON.stringify(texts)), texts);
  const long = 'x'.repeat(30);
  t.equal(await call('EVAL', DECODE, 0, `"${long}\t${long}"`), `${long}\t${long}`);
  for (const text of [`"${long}`, `"${long}\0"`]) {
    t.matchStrict(await refusalOf(call('EVAL', DECODE, 0, text)), /end of string at character 32/);
  }
});

t.test('an escape may cross the end of a piece', async (t) => {
  const { call } = await startServer(t);
  const texts = Array.from({ length: 30 }, (_, i) =>
    ['\\"', '\\\\', '\\u0000', '\\u00E9', '\\u8336', '\\ud83c\\udf75'].map(
      (special) => `"\\n${'x'.repeat(2025 + i)}${special}y"`,
    ),
  );
  t.strictSame(await call('EVAL', DECODE, 0, `[${texts}]`), JSON.parse(`[${texts}]`));
  for (const ending of ['\\', '\\x', '\\u12', '\\ud83c\\n', '\\udf75']) {
    const refusal = await refusalOf(call('EVAL', DECODE, 0, `"\\n${'x'.repeat(2045)}${ending}`));
    t.matchStrict(refusal, /escape code at character 2049/);
  }
});

t.test('every character is escaped at each position of a word', async (t) => {
  const { call } = await startServer(t, { modules: ['json'] });
  const texts = Array.from(
    { length: 256 * 4 },
    (_, i) => `\n${' '.repeat(i & 3)}${String.fromCharCode(i >> 2)}#]0.!`,
  );
  const json = JSON.stringify([...texts, texts.join(''), '\0'.repeat(5000)]);
  const encoded = await call('EVAL', 'return cjson.encode(cjson.decode(ARGV[1]))', 0, json);
  t.equal(encoded, json.replaceAll('/', '\\/').replaceAll('\x7f', '\\u007f'));
  await call('JSON.SET', 'k', '$', encoded);
  t.equal(JSON.stringify(JSON.parse(await call('JSON.GET', 'k'))), json);
});
