import t from 'tap';
import { requestLines } from '../helpers/request-lines.js';
import { runOnBoth, type Words } from '../helpers/twins.js';

const SCRIPT: readonly Words[] = [
  ...requestLines(`
    SADD s 3 1 10 2
    MSET w_1 30 w_2 -2.5 w_3 1e1
    SORT s STORE d
    SORT s BY w_* GET w_* GET # DESC STORE d
    SORT s BY nosort STORE d
    SORT s LIMIT 9 1 STORE d
    SORT s LIMIT 9 1 STORE d
    SET d v EX 1000
    SORT s STORE d
    LRANGE d 0 -1
    SORT d BY nosort DESC LIMIT 1 2 STORE d
    LRANGE d 0 -1
    SORT d BY nosort GET none_* STORE e
    LRANGE e 0 -1
    SORT none STORE none
    SORT w_1
    SORT s BY *->f GET *->f
    SORT_RO s STORE d
  `),
];

t.test('SORT replies, notifies and propagates as Valkey does', async (t) => {
  const both = await runOnBoth(t, SCRIPT);
  if (both === null) return;
  const { ours, real } = both;
  SCRIPT.forEach((words, i) => {
    t.equal(ours.replies[i], real.replies[i], words.join(' '));
  });
  t.strictSame(ours.events, real.events);
  t.strictSame(ours.propagated, real.propagated);
  t.strictSame(ours.stored, real.stored);
});
