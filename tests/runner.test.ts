/** The long run must omit only those tests that `npm test` runs in the same form. */
import t from 'tap';

const { repeatsIn } = await import(new URL('../../scripts/test-repeats.mjs', import.meta.url).href);

const importOf = (name: string, helper: string) => `import { ${name} } from "./${helper}.js";`;
const COMPILED_FILE = `
${importOf('LONG_RUN_ONLY, runSize', 'long-run')}
${importOf('seeded', 'seeded')}
${importOf('slowTest', 'slow')}
const ROUNDS = runSize(1, 9);
t.test("a", () => plain());
t.test("b", () => seeded());
t.test("c", () => indirect());
t.test("d", LONG_RUN_ONLY, () => deferred());
slowTest("e", () => slow());
for (let i = 0; i < ROUNDS; i++) {
  t.test("f", () => inLoop());
}
async function indirect() {
  return ROUNDS;
}
function declare(size) {
  t.test("g", () => inFunction());
}
declare(ROUNDS);
`;

t.test('a test is a repeat only if it uses no seed, size or slowTest', async (t) => {
  const isRepeat = repeatsIn(COMPILED_FILE);
  t.equal(isRepeat('() => plain()'), true);
  for (const name of [
    'seeded',
    'indirect',
    'deferred',
    'slow',
    'inLoop',
    'inFunction',
    'unknown',
  ]) {
    t.equal(isRepeat(`() => ${name}()`), false, name);
  }
});
