/** Whatever users, roles and modules a server has accepted, it starts again with the files that it has written. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Random } from '../../../runtime/random.js';
import { callerAt } from '../../helpers/http.js';
import { runSize } from '../../helpers/long-run.js';
import { ROOT } from '../../helpers/packed.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { oneOf, seeded } from '../../helpers/seeded.js';

const MODULE = `import { command, defineModule } from '${join(ROOT, 'dist/package/module.mjs')}';
export default defineModule({ name: 'greeter', version: 1, aclCategory: 'greeter', commands: [
  command({ name: 'GREETER.HI', arity: -1, flags: [] }, (call) => call.reply.ok()),
] });`;
const PIECES = [
  ...['a', 'a', 'on', 'off', 'user', 'role', 'default', 'reset', 'role=a', 'db=1', ''],
  ...'()"\'\\#~&%*|,=> \t\r\n\0\x1a\x85\xa0\xff',
  ...['\\x29', '\xef\xbb\xbf'],
];
const COMMAND_RULES = ['+@greeter', '-@greeter', '+greeter.hi', '+@all', '-get', '+config|get'];

function randomRequest(random: Random, modulePath: string): string[] {
  const some = (make: () => string) => Array.from({ length: 1 + random.int(3) }, make);
  const word = () => some(() => oneOf(random, PIECES)).join('');
  const rule = () =>
    random.int(4) === 0
      ? oneOf(random, COMMAND_RULES)
      : oneOf(random, ['~', '%R~', '&', '+select|', '+greeter.hi|']) + word();
  const inQuotes = () => `"${rule().replace(/["\\]/g, '\\$&')}"`;
  const selector = () => `(${some(oneOf(random, [rule, inQuotes])).join(' ')})`;
  const rules = () => some(() => oneOf(random, [rule, selector])());
  const ofUser = () => oneOf(random, ['on', 'nopass', `>${word()}`, `role=${word()}`, 'role=a']);
  const name = () => word().replace(/^default$/, 'a');
  return oneOf(random, [
    () => ['acl', 'setuser', name(), ofUser(), ...rules()],
    () => ['acl', 'setuser', name(), ...rules()],
    () => ['acl', 'setrole', name(), ...rules()],
    () => ['acl', oneOf(random, ['deluser', 'delrole']), name()],
    () => (random.int(2) ? ['module', 'load', modulePath] : ['module', 'unload', 'greeter']),
  ])();
}

/** A folder with a module, and a function that starts the program on its valkey.conf, in place of the last one. */
async function setUp(t: Test, files: Record<string, string>) {
  const dir = temporaryFolder(t);
  for (const [name, text] of Object.entries({ 'greeter.mjs': MODULE, ...files })) {
    writeFileSync(join(dir, name), text.replaceAll('DIR', dir));
  }
  let program = null;
  const restart = async () => {
    program?.process.kill('SIGKILL');
    const port = await freePort();
    const settings = ['--port', `${port}`, '--save', '', '--enable-module-command', 'yes'];
    program = startProgram(t, [join(dir, 'valkey.conf'), '--dir', dir, ...settings]);
    await program.says('Ready to accept');
    return callerAt(t, port);
  };
  return { modulePath: join(dir, 'greeter.mjs'), restart };
}

for (const conf of ['', 'aclfile DIR/users.acl\n']) {
  t.test(`random rules come back from ${conf ? 'the ACL file' : 'valkey.conf'}`, async (t) => {
    const random = seeded(t);
    const { modulePath, restart } = await setUp(t, { 'valkey.conf': conf, 'users.acl': '' });
    let call = await restart();
    const state = async () => [await call('ACL', 'LIST'), await call('MODULE', 'LIST')];
    for (let round = 0; round < runSize(2, 4); round++) {
      for (let i = 0; i < runSize(300, 600); i++) {
        await call(...randomRequest(random, modulePath).map((word) => Buffer.from(word, 'latin1')));
      }
      if (conf) t.equal(await call('ACL', 'SAVE'), 'OK');
      t.equal(await call('CONFIG', 'REWRITE'), 'OK');
      const before = await state();
      t.ok(before[0].length > 20);
      call = await restart();
      t.strictSame(await state(), before);
    }
  });
}

/** Commands whose first argument Redis treats as a subcommand, and others that rules may narrow. */
const FAMILIES = {
  'ft.cursor': ['read', 'del', 'gc'],
  'ft.config': ['get', 'set'],
  'json.debug': ['memory', 'help'],
  cluster: ['migration', 'info'],
  config: ['get', 'set'],
  select: ['0', '1'],
};
const CATEGORIES = 'all read write slow admin dangerous search json bloom cuckoo timeseries array';
const PROBES = [
  ...Object.entries(FAMILIES).flatMap(([name, words]) => words.map((word) => [name, word])),
  ...['get', 'json.get', 'bf.card', 'cf.info', 'ts.get', 'ft.info'].map((name) => [name, 'k']),
].flatMap((words) => [words, [...words, '1'], [...words, '1', '1']]);

/** A few rules about one command, so that they often replace each other. */
function randomCommandRules(random: Random): string[] {
  const [command, words] = oneOf(random, Object.entries(FAMILIES));
  const narrow = words.map((word) => `${command}|${word}`);
  const names = () => [command, ...narrow, ...narrow, `@${oneOf(random, CATEGORIES.split(' '))}`];
  const rule = () => oneOf(random, ['+', '-']) + oneOf(random, names());
  return [
    '~*',
    oneOf(random, ['+@all', '-@all']),
    ...Array.from({ length: 2 + random.int(4) }, rule),
  ];
}

const MODES = {
  valkey: 'bundle\nloadmodule timeseries\nloadmodule sketches\n',
  redis: 'emulate redis\n',
};

for (const [mode, modules] of Object.entries(MODES)) {
  for (const conf of ['', 'aclfile DIR/users.acl\n']) {
    t.test(
      `permissions come back from ${conf ? 'the ACL file' : 'valkey.conf'}: ${mode}`,
      async (t) => {
        const random = seeded(t);
        const { restart } = await setUp(t, { 'valkey.conf': modules + conf, 'users.acl': '' });
        let call = await restart();
        const names = Array.from({ length: runSize(45, 600) }, (_, i) => `u${i}`);
        for (const [i, name] of names.entries()) {
          const rules = randomCommandRules(random);
          await call('ACL', 'SETROLE', name);
          await call('ACL', 'SETUSER', name, `role=${name}`);
          if (i % 3 === 0) await call('ACL', 'SETUSER', name, `(${rules.join(' ')})`);
          else
            for (const rule of rules)
              await call('ACL', i % 3 === 1 ? 'SETUSER' : 'SETROLE', name, rule);
        }
        const permissions = async () => {
          const allowed: string[] = [];
          for (const name of names) {
            const replies = await Promise.all(
              PROBES.map((words) => call('ACL', 'DRYRUN', name, ...words)),
            );
            allowed.push(`${name}: ${PROBES.filter((_, i) => replies[i] === 'OK').join(' ')}`);
          }
          return allowed;
        };
        const before = await permissions();
        t.ok(new Set(before.map((line) => line.split(':')[1])).size > 10);
        t.equal(await (conf ? call('ACL', 'SAVE') : call('CONFIG', 'REWRITE')), 'OK');
        if (conf) {
          t.equal(await call('ACL', 'LOAD'), 'OK');
          t.strictSame(await permissions(), before);
        }
        call = await restart();
        t.strictSame(await permissions(), before);
      },
    );
  }
}

t.test('no rule outlives the category of its module', async (t) => {
  const { restart } = await setUp(t, { 'valkey.conf': 'loadmodule DIR/greeter.mjs\n' });
  const call = await restart();
  await call('ACL', 'SETROLE', 'guests', '(-@greeter)');
  t.match(`${await call('MODULE', 'UNLOAD', 'greeter')}`, /ACL/);
  await call('ACL', 'DELROLE', 'guests');
  t.equal(await call('MODULE', 'UNLOAD', 'greeter'), 'OK');
  t.match(`${await call('ACL', 'SETUSER', 'app', '+@greeter')}`, /Unknown command or category/);
});

t.test('a user of an included file starts as CONFIG REWRITE has saved it', async (t) => {
  const files = { 'valkey.conf': 'include DIR/users.conf\n', 'users.conf': 'user app on +get\n' };
  const { restart } = await setUp(t, files);
  let call = await restart();
  await call('ACL', 'SETUSER', 'app', 'off');
  await call('CONFIG', 'REWRITE');
  call = await restart();
  t.match(`${await call('ACL', 'LIST')}`, /user app off .*\+get/);
});

t.test('a role line without a name says so', async (t) => {
  const files = { 'valkey.conf': 'aclfile DIR/users.acl\n', 'users.acl': 'role\n' };
  await t.rejects((await setUp(t, files)).restart(), /role line requires a role name/);
});
