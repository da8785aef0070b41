import t from 'tap';
import { cachedTemplate } from '../../../server/metrics/cached-template.js';
import { oneOf, seeded } from '../../helpers/seeded.js';

t.test('a cached template gives the same text as a plain one', async (t) => {
  const random = seeded(t);
  const cached = cachedTemplate();
  const found = [];
  const wanted = [];
  for (let i = 0; i < 500; i++) {
    const [a, b] = [0, 1].map(() => oneOf(random, [0, -0, 1, '1', 1n, '', Number.NaN]));
    found.push(cached`a:${a}\r\nb:${b}\r\n`, cached`${b}${a}`, cached`none`);
    wanted.push(`a:${a}\r\nb:${b}\r\n`, `${b}${a}`, 'none');
  }
  t.strictSame(found, wanted);
});
