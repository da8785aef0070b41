/** Values that are longer than V8's longest string. */
import t from 'tap';
import { closing } from '../../helpers/closing.js';
import { FULL_RUN_ONLY } from '../../helpers/long-run.js';
import { startServing } from '../../helpers/program.js';
import { connect } from '../../helpers/wire.js';

const TOO_LONG = 'ERR a string of more than 536870888 bytes cannot be processed';

t.test('scripts and commands that need such a value as a string get an error', async (t) => {
  const { port, program } = await startServing(t);
  const wire = closing(t, await connect(port));
  const ask = async (...words) => `${await wire.send(words)}`;
  await ask('SETRANGE', 'big', `${2 ** 29 - 1}`, 'x');
  const script = `redis.call('INCR', 'n')
    return {select(2, pcall(redis.call, 'GET', 'big')), redis.call('INCR', 'n')}`;
  t.match(await ask('EVAL', script, '0'), `${TOO_LONG}\r\n:2\r\n`);
  const huge = Buffer.alloc(2 ** 29, '1');
  t.equal(await ask('ZADD', 'z', huge, 'm'), `-${TOO_LONG}\r\n`);
  // This one fails before its command runs.
  if (!FULL_RUN_ONLY.skip) t.equal(await ask('EVAL', huge, '0'), `-${TOO_LONG}\r\n`);
  t.notMatch(program.stdout(), /ERR_STRING_TOO_LONG|Cannot create a string/);
});
