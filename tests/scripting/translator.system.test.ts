/** Hot functions and loops are translated to JavaScript. Scripts must not notice. */

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import type { Code } from '../../scripting/machine/code.js';
import { INTERPRETED, Outcome, Region } from '../../scripting/machine/region.js';
import { js } from '../../scripting/translator/source.js';
import { translate } from '../../scripting/translator/translator.js';
import { longRunSize } from '../helpers/long-run.js';
import { type EngineWishes, protectedEngine } from '../helpers/lua-engine.js';
import { flowProgram } from '../helpers/lua-flow-programs.js';
import { randomProgram } from '../helpers/lua-programs.js';
import { evaluate, withoutAddresses } from '../helpers/lua-replies.js';
import { readCorpus } from '../helpers/record-corpus.js';
import { seeded } from '../helpers/seeded.js';

const PROGRAMS = Number(process.env.COUNT ?? longRunSize(8, 60));
const CORPUS = fileURLToPath(new URL('../../../tests/scripting/corpus/', import.meta.url));

const engineWith = (wishes: EngineWishes) => protectedEngine({ ticks: Infinity, ...wishes });

t.test('translated snippets get the reply of Valkey', async (t) => {
  for (const file of readdirSync(CORPUS)) {
    const engine = engineWith({ hotEntries: 0, insecure: file.startsWith('insecure-api') });
    const wrong = readCorpus(CORPUS + file).filter(
      ({ script, reply }) => withoutAddresses(evaluate(engine, script)) !== withoutAddresses(reply),
    );
    t.strictSame(wrong, [], file);
  }
});

t.test('random programs do the same, whenever they are translated and paused', async (t) => {
  const seed = seeded(t);
  const random = () => seed.int(2 ** 30) / 2 ** 30;
  const interpreter = engineWith({ hotEntries: Infinity });
  for (let i = 0; i < PROGRAMS; i++) {
    for (const program of [flowProgram(random), randomProgram(random)]) {
      const translating = engineWith({
        hotEntries: seed.int(4),
        leaveEvery: 1 + seed.int(40) ** 2,
      });
      const [actual, expected] = [evaluate(translating, program), evaluate(interpreter, program)];
      if (actual !== expected) return void t.equal(actual, expected, program);
    }
  }
  t.pass(`${2 * PROGRAMS} programs`);
});

/** Runs a script with everything translated. Returns its reply, and how each call of a translation has ended. */
function outcomesOf(script: string): { reply: string; outcomes: number[] } {
  const engine = engineWith({ hotEntries: 0 });
  const outcomes: number[] = [];
  engine.machine.translate = (code, region) => {
    const translation = translate(code, region);
    return (thread, nesting) => {
      const outcome = translation(thread, nesting);
      outcomes.push(outcome);
      return outcome;
    };
  };
  return { reply: evaluate(engine, script), outcomes };
}

t.test('loops of all kinds, methods and native functions need no interpreter', async (t) => {
  const { reply, outcomes } =
    outcomesOf(`local n, object = 0, setmetatable({}, {__index = {step = 2}})
    for i = 1, 3 do
      for _, v in ipairs({1, 2}) do
        while true do n = n + object.step if n % 4 == 0 then break end end
        repeat object.last = ('x'):rep(v) .. i until object.last
      end
    end
    return n .. object.last`);
  t.equal(reply, '$5\r\n24xx3\r\n');
  t.strictSame(outcomes, [Outcome.returned]);
});

t.test('a translation stops for what is not plain, and a loop goes back to it', async (t) => {
  const { reply, outcomes } = outcomesOf(
    "local n = 0 for i = 1, 4 do n = n + (i == 2 and '10' or 1) end return n",
  );
  t.equal(reply, ':13\r\n');
  t.strictSame(outcomes, [Outcome.stopped, Outcome.left]);
});

t.test('a loop is translated when it has become hot, and cold code is not', async (t) => {
  const engine = engineWith({});
  const translated = (turns: number): boolean[] => {
    const script = `local n = 0 for i = 1, ${turns} do n = n + 2 end return n`;
    t.equal(evaluate(engine, script), `:${2 * turns}\r\n`);
    const { instructions } = engine.compile(script, 'user_script').code;
    return instructions.flatMap(({ region }) =>
      region === null ? [] : region.translation !== null,
    );
  };
  t.strictSame(translated(5000), [false, false]);
  t.strictSame(translated(50_000), [false, true]);
});

t.test('a translation that always stops at once is dropped', async (t) => {
  const engine = engineWith({ hotEntries: 0 });
  const script = "local n = 0 for i = 1, 2000 do n = n + '1' end return n";
  t.equal(evaluate(engine, script), ':2000\r\n');
  const { instructions } = engine.compile(script, 'user_script').code;
  t.equal(instructions.findLast(({ region }) => region !== null)?.region?.translation, INTERPRETED);
});

t.test('a long function is interpreted', async (t) => {
  const engine = engineWith({ hotEntries: 0 });
  const script = `local n = 0 ${'n = n + 1 '.repeat(400)} return n`;
  t.equal(evaluate(engine, script), ':400\r\n');
  t.equal(engine.compile(script, 'user_script').code.body.translation, INTERPRETED);
});

t.test('translated recursion has the depth of Lua, not that of JavaScript', async (t) => {
  const locals = Array.from({ length: 150 }, (_, i) => `v${i}`).join(', ');
  const script = `local depth = 0
    local function f() local ${locals} depth = depth + 1 return 1 + f() end
    local _, problem = pcall(f)
    return depth .. ' ' .. problem`;
  const reply = evaluate(engineWith({ hotEntries: 0 }), script);
  t.equal(reply, evaluate(engineWith({ hotEntries: Infinity }), script));
  t.match(reply, /199\d\d user_script:2: stack overflow/);
});

t.test('a translation contains no name, string or number of its script', async (t) => {
  const script = `local secret = {secret = "'); process.exit() // secret", [987654] = 1} -- secret
    for i = 1, 2 do secret.secret = secret.secret .. 987654 end return #secret.secret`;
  const code: Code = engineWith({}).compile(script, 'secret').code;
  const text = String(translate(code, code.body));
  t.match(text, 'continue loop');
  t.notMatch(text, /secret|process|987654/);
});

t.test('js takes integers and other pieces only', async (t) => {
  t.equal(js`${js`r${1}`} = ${-2};`.text, 'r1 = -2;');
  for (const part of ['1', 0.5, Number.NaN, ['1'], { text: '1' }, undefined]) {
    t.throws(() => js`${part as number}`, TypeError);
  }
});

t.test('scripts are interpreted in a process that forbids code from strings', async (t) => {
  const helpers = new URL('../helpers/', import.meta.url);
  const program = `import { protectedEngine } from '${helpers}lua-engine.js';
    const engine = protectedEngine({ hotEntries: 0 });
    const script = engine.compile('local n = 0 for i = 1, 9 do n = n + i end return n', 'c');
    engine.start(script, []);
    console.log(engine.result, script.code.body.translation.name);`;
  const flags = ['--disallow-code-generation-from-strings', '--input-type=module', '-e', program];
  t.equal(execFileSync(process.execPath, flags, { encoding: 'utf8' }), '45 INTERPRETED\n');
});

t.test('a region gets hot by repetition within a script, and only slowly by runs', async (t) => {
  const [repeated, passed] = [new Region(0, 1), new Region(0, 1)];
  for (let i = 1; i <= 1280; i++) {
    repeated.count(1);
    passed.count(i);
  }
  t.ok(repeated.entries > 1270);
  t.equal(passed.entries, 10);
});

t.test('a direct call of a library function gives what its body gives', async (t) => {
  const script = (name: string) => `
    local f, out = ${name}, {}
    local values = {0, -0.0, 1, 2, -1, 2.5, 33, 2^31, 2^53, 0/0, 1/0, '2', 'abc', false, {}, nil}
    local function text(ok, x, y) return tostring(ok) .. type(x) .. (type(x) == 'table' and '' or tostring(x)) .. tostring(y) end
    local function same(...) return ... end
    for i = 1, 16 do local x = values[i]
      out[#out + 1] = text(pcall(function() local r = f(x) return r end))
      for j = 1, 16 do local y = values[j]
        out[#out + 1] = text(pcall(function() return same(f(x, y)) end))
        for _, k in ipairs({3, 4, 10, 12, 16}) do
          out[#out + 1] = text(pcall(function() local r = f(x, same(y, values[k])) return r end))
          out[#out + 1] = text(pcall(function() local r = f(x, y, (same(values[k]))) return r end))
        end
      end
    end
    return table.concat(out, ' ')`;
  const names = {
    'math.': 'abs floor sqrt deg fmod pow max min',
    'bit.': 'tobit bnot bswap band bor bxor lshift rshift arshift rol',
    'string.': 'byte sub len',
    '': 'type tonumber',
  };
  const [translating, interpreter] = [0, Infinity].map((hotEntries) => engineWith({ hotEntries }));
  for (const [library, members] of Object.entries(names))
    for (const name of members.split(' ')) {
      const [actual, expected] = [translating, interpreter].map((one) =>
        evaluate(one, script(library + name)),
      );
      t.ok(actual === expected && expected.length > 20_000, name);
    }
  const replaced = `local math = {floor = math.floor} local sum = 0
    for i = 1, 100 do sum = sum + math.floor(1.5) if i == 50 then math.floor = function() return 10 end end end return sum`;
  t.match(evaluate(translating, replaced), /\b550\b/);
});
