/** The engine as the server uses it: pausing and killing scripts, limits, protection. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { CompiledChunks } from '../../scripting/compiler/compiled-chunks.js';
import { Compiler } from '../../scripting/compiler/compiler.js';
import { LuaError } from '../../scripting/engine.js';
import { protectGlobals } from '../../scripting/library/globals.js';
import { LuaEngine, listOf } from '../../scripting/lua-engine.js';
import { type Code, Op } from '../../scripting/machine/code.js';
import { instructionsOf } from '../../scripting/machine/decode.js';
import { lineAt } from '../../scripting/machine/lines.js';
import { LineStepper, localsOf } from '../../scripting/machine/stepper.js';
import { Table } from '../../scripting/machine/table.js';
import { protectedEngine } from '../helpers/lua-engine.js';
import { randomProgram, tableProgram } from '../helpers/lua-programs.js';
import { readCorpus } from '../helpers/record-corpus.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { slowTest } from '../helpers/slow.js';

/** An engine that pauses its script at every tick, at most `pauses` times. */
function pausingEngine(pauses: number): LuaEngine {
  let asked = 0;
  const tick = (): boolean => ++asked <= pauses;
  const engine = new LuaEngine({ host: { tick }, insecure: false });
  protectGlobals(engine.machine);
  return engine;
}

/** Runs a script that is sometimes paused. Returns its result and the number of pauses. */
function runInParts(source: string, pauses: number): { result: unknown; left: number } {
  const engine = pausingEngine(pauses);
  let left = 0;
  let done = engine.start(engine.compile(source, 'user_script'), []);
  while (!done) {
    left++;
    done = engine.resume();
  }
  return { result: engine.result, left };
}

/** The error that a function throws. Errors of scripts are not instances of `Error`. */
function thrownBy(run: () => unknown): unknown {
  try {
    run();
  } catch (thrown) {
    return thrown instanceof LuaError ? thrown.value : thrown;
  }
  return 'nothing';
}

const COUNT = 'local n = 0 for i = 1, 300000 do n = n + 1 end';

t.test('A paused script continues where it was', async (t) => {
  t.strictSame(runInParts(`${COUNT} return n`, 2), { result: 300000, left: 2 });
});

t.test('A loop without a body ends, also after pauses, in either direction', async (t) => {
  for (const range of ['1, 300000', '300000, 1, -1', '1, 150000, 0.5']) {
    const counted = runInParts(`for i = ${range} do end return 'done'`, 2);
    t.strictSame(counted, { result: 'done', left: 2 }, range);
  }
  for (const range of ['1, 0', '0, 1, -1', '1, 0/0']) {
    t.strictSame(runInParts(`for i = ${range} do end return 'done'`, 2), {
      result: 'done',
      left: 0,
    });
  }
});

t.test('A script can be paused within calls, pcall, metamethods and coroutines', async (t) => {
  const scripts = {
    'a call': `local function f() ${COUNT} return n end return f() + 1`,
    pcall: `local ok, n = pcall(function() ${COUNT} return n end) return n + 1`,
    __index: `local t = setmetatable({}, {__index = function() ${COUNT} return n end}) return t.x + 1`,
    __add: `local t = setmetatable({}, {__add = function() ${COUNT} return n end}) return (t + t) + 1`,
    __lt: `local m = {__lt = function() ${COUNT} return n > 5 end}
      local a, b = setmetatable({}, m), setmetatable({}, m)
      if a < b then return 300001 end`,
    __concat: `local t = setmetatable({}, {__concat = function() ${COUNT} return n end})
      return ('a' .. t) + 1`,
    'a coroutine': `local f = coroutine.wrap(function() ${COUNT} coroutine.yield(n) end) return f() + 1`,
    'an iterator': `for v in function(_, c) if not c then ${COUNT} return n end end do return v + 1 end`,
  };
  for (const [place, script] of Object.entries(scripts)) {
    t.strictSame(runInParts(script, 2), { result: 300001, left: 2 }, place);
  }
});

slowTest('Every kind of endless loop can be killed', async (t) => {
  const loops = [
    'while true do end',
    'repeat until false',
    'for i = 1, math_huge do end',
    'local function f() return f() end f()',
    'while true do pcall(function() while true do end end) end',
    'while true do pcall(error, "x") end',
    'local t = setmetatable({}, {__index = function() while true do end end}) return t.x',
    'coroutine.wrap(function() while true do end end)()',
    'while true do coroutine.wrap(function() coroutine.yield() end)() end',
    'for i in function() return 1 end do end',
    'local t = {} while true do xpcall(function() error("x") end, function() end) end',
    'local x = 1 while x ~= 2 do end',
    'local a, b = {}, {} repeat until a == b',
    'local m = {__lt = rawequal} local a, b = setmetatable({}, m), setmetatable({}, m) repeat until a < b',
    'local x = 1 repeat local y = x until y == 2',
    'load(function() return " " end)',
    'local t = setmetatable({}, {__call = function(self) return self() end}) t()',
  ];
  // Loops are translated before the first tick, unless that is turned off.
  const cases = [1, Infinity].flatMap((hotEntries) => loops.map((loop) => ({ loop, hotEntries })));
  for (const { loop, hotEntries } of cases) {
    const engine = pausingEngine(Number.POSITIVE_INFINITY);
    engine.machine.hotEntries = hotEntries;
    const script = engine.compile(loop.replace('math_huge', '1/0'), 'user_script');
    t.equal(engine.start(script, []), false, `${loop} is left`);
    engine.kill(new LuaError('killed', true));
    t.equal(
      thrownBy(() => engine.resume()),
      'killed',
      `${loop} is killed`,
    );
    t.equal(engine.start(engine.compile('return 5', 'user_script'), []), true);
    t.equal(engine.result, 5, 'the next script runs');
  }
});

t.test('Endless recursion is an error that the script can catch', async (t) => {
  const engine = protectedEngine();
  const source = `local depth = 0
    local function f() depth = depth + 1 return 1 + f() end
    local ok, problem = pcall(f)
    return problem`;
  engine.start(engine.compile(source, 'user_script'), []);
  t.equal(engine.result, 'user_script:2: stack overflow');
});

t.test('A script that fills the memory gets an error', async (t) => {
  const engine = protectedEngine({ ticks: Number.POSITIVE_INFINITY });
  engine.machine.checkMemory = () => {
    throw new LuaError('not enough memory');
  };
  const bomb = engine.compile("local s = 'x' while true do s = s .. s end", 'user_script');
  t.equal(
    thrownBy(() => engine.start(bomb, [])),
    'not enough memory',
  );
});

t.test('A string of a megabyte is a table key like any other', async (t) => {
  const engine = protectedEngine();
  engine.setArguments(listOf([]), listOf(['k'.repeat(1_000_000)]));
  const source = 'local t = {} t[ARGV[1]] = 7 return t[ARGV[1]]';
  engine.start(engine.compile(source, 'user_script'), []);
  t.equal(engine.result, 7);
});

t.test('A script leaves nothing on the stack for the next one', async (t) => {
  const engine = protectedEngine();
  const leak = engine.compile('local t = {1} for i = 1, 50 do t[i] = {} end return t', 'a');
  engine.start(leak, []);
  engine.start(engine.compile('local a, b, c return a or b or c', 'b'), []);
  t.equal(engine.result, undefined);
});

t.test('A debugger is called before each line, and may pause the script there', async (t) => {
  const engine = protectedEngine();
  const source =
    'local a = 1\nlocal b = 2\nlocal function f(x)\n  return x + 1\nend\nreturn f(a + b)';
  const script = engine.compileUnshared(source, 'user_script');
  const seen: string[] = [];
  const stepper = new LineStepper(script.code, (thread, line) => {
    const locals = localsOf(thread, thread.frame).map(({ name, value }) => `${name}=${value}`);
    seen.push(`${line}: ${line < 5 ? locals.join(' ') : ''}`);
    return true;
  });
  engine.machine.stepper = stepper;
  let done = engine.start(script, []);
  while (!done) done = engine.resume();
  t.strictSame(seen, ['1: ', '2: a=1', '5: ', '6: ', '4: x=3']);
  t.equal(engine.result, 4);
  stepper.release();
  t.equal(engine.start(script, []), true, 'after its release it is told of nothing');
});

t.test('Bytecode cannot be loaded', async (t) => {
  const engine = protectedEngine();
  const message = "user_script:1: unexpected symbol near 'char(27)'";
  t.matchStrict(
    thrownBy(() => engine.compile('\x1bLuaQ', 'user_script')),
    { text: message },
  );
});

t.test('The numbers of operations in the interpreter agree with their names', async (t) => {
  const file = fileURLToPath(new URL('../../../scripting/machine/loop.ts', import.meta.url));
  const cases = [...readFileSync(file, 'utf8').matchAll(/case (\d+):[^\n]*\s+\/\/ Op\.(\w+)/g)];
  const named = Object.fromEntries(cases.map(([, number, name]) => [name, Number(number)]));
  const { none, ...inLoop } = Op;
  t.strictSame(named, inLoop);
});

t.test('a chunk is compiled once in a process, and once more for each debugger', async (t) => {
  const [one, other] = [protectedEngine(), protectedEngine()];
  const source = 'local shared = ... return shared';
  const { code } = one.compile(source, 'user_script');
  t.equal(other.compile(source, 'user_script').code, code);
  t.not(other.compile(source, 'user_function').code, code, 'its name is part of it');
  t.not(other.compileUnshared(source, 'user_script').code, code);
});

t.test('the cache keeps the most recently used chunks, up to a size', async (t) => {
  const chunks = new CompiledChunks(10_000);
  const codeOf = (source: string) => chunks.codeOf(source, 'c');
  const first = codeOf('return 1');
  t.equal(codeOf('return 1'), first);
  for (let i = 2; i < 50; i++) codeOf(`return ${i}`);
  t.not(codeOf('return 1'), first);
});

t.test('generated scripts leave a bounded amount of code and tokens', async (t) => {
  const chunks = new CompiledChunks(2 ** 30);
  for (let i = 0; i < 600; i++) {
    const numbers = Array.from({ length: 8 }, (_, k) => 8 * i + k);
    chunks.codeOf(`return ${numbers}`, 'c');
  }
  t.equal(chunks.codes.size, 500);
  t.ok(chunks.compiler.vocabulary.tokens.size < 4000);
});

/** The result of a script. */
function resultOf(engine: LuaEngine, source: string): unknown {
  engine.start(engine.compile(source, 'user_script'), []);
  return engine.result;
}

t.test('only the instructions that a script reaches are decoded', async (t) => {
  const engine = protectedEngine();
  const source = `local function unused() return 1 end if ... then ${'unused() '.repeat(50)} end`;
  resultOf(engine, source);
  const { code } = engine.compile(source, 'user_script');
  const decoded = ({ instructions }: Code) => instructions.filter(({ op }) => op !== Op.undecoded);
  t.strictSame(
    [code, ...code.children].map((each) => decoded(each).length),
    [4, 0],
  );
});

slowTest(
  'a function may have more constants and items than an instruction can count',
  async (t) => {
    const items = Array.from({ length: 2 ** 18 + 9 }, (_, i) => i + 1);
    const source = `local t = {${items}} for i = 1, #t do assert(t[i] == i) end return #t`;
    t.equal(resultOf(protectedEngine(), source), items.length);
  },
);

t.test('a function that occurs in several chunks is compiled once', async (t) => {
  const engine = protectedEngine();
  const scale =
    'function scale(n)\n  if n == nil then error("no number") end\n  return n * by\nend';
  const [first, second] = [`local by = 2 local ${scale}`, `\n\nlocal x, by = 5, 3\nlocal ${scale}`];
  const [one, two] = [first, second].map((each) => engine.compile(each, 'c').code.children[0]);
  t.equal(two?.instructions, one?.instructions);
  t.equal(resultOf(engine, `${first} return scale(4)`), 8);
  t.equal(resultOf(engine, `${second} return scale(4)`), 12);
  const failing = `${second} local _, problem = pcall(scale) return problem`;
  t.equal(resultOf(engine, failing), 'user_script:5: no number');
  const global = `local ${scale} local ok, problem = pcall(scale, 4) return problem`;
  t.match(
    resultOf(engine, global),
    "nonexistent global variable 'by'",
    'a name may have another meaning',
  );
});

/** Code without irrelevant differences, such as the order of constants. */
const runnable = (code: Code): string =>
  JSON.stringify(code, (key, value) => {
    if (['raw', 'constants', 'lineShift'].includes(key)) return null;
    if (value?.raw === undefined) return value;
    const lines = value.raw.map((_: number, pc: number) => lineAt(value, pc));
    return { ...value, instructions: instructionsOf(value), lines };
  });

slowTest(
  'a chunk gives the same code when it is compiled quickly and token by token',
  async (t) => {
    const compiler = new Compiler();
    const corpus = fileURLToPath(new URL('../../../tests/scripting/corpus/', import.meta.url));
    const seed = seeded(t);
    const random = () => seed.int(2 ** 30) / 2 ** 30;
    const programs = ['lexer', 'operators', 'tables'].flatMap((file) =>
      readCorpus(`${corpus}${file}.jsonl`).map(({ script }) => script),
    );
    for (let i = 0; i < 200; i++) programs.push(randomProgram(random), tableProgram(random));
    let compared = 0;
    for (const program of programs) {
      let apart: Code;
      try {
        apart = compiler.compileUnshared(program, 'c');
      } catch {
        continue;
      }
      compared++;
      const code = compiler.compile(program, 'c');
      if (runnable(code) !== runnable(apart)) t.equal(runnable(code), runnable(apart), program);
    }
    t.ok(compared > 400, `${compared} programs`);
  },
);

t.test('powers of ten are exact, as constants, at runtime and in math.pow', async (t) => {
  const script = `
    local wrong = (10^-4 == 0.0001 and 10^-5 == 0.00001 and (-10)^-5 == -0.00001) and '' or 'folded'
    for i = -330, 330 do
      local exact = tonumber('1e' .. i)
      if 10^i ~= exact or math.pow(10, i) ~= exact or (-10)^i ~= exact * (-1)^i then wrong = wrong .. ' ' .. i end
    end
    return wrong`;
  const engine = protectedEngine();
  engine.start(engine.compile(script, 'user_script'), []);
  t.equal(engine.result, '');
});

t.test('closures keep their variables through many later scripts, deep ones too', async (t) => {
  const engine = protectedEngine();
  const make = engine.compile(
    `local counters = {}
    local function nest(depth)
      local unused, n, step = 0, depth, 2
      if depth > 0 then nest(depth - 1) end
      for i = 1, 2 do
        counters[#counters + 1] = function() return (function() n = n + step * i return n end)() end
      end
    end
    nest(...)
    return function() counters[#counters - 1]() return coroutine.running() or counters[#counters]() end`,
    'user_script',
  );
  const depths = Array.from({ length: 150 }, (_, i) => (i % 100 === 7 ? 1000 : i % 5));
  const run = (closure, args: number[]) => engine.start(closure, args) && engine.result;
  const counters = depths.map((depth) => run(make, [depth]));
  for (const added of [6, 12]) {
    t.strictSame(
      counters.map((counter) => run(counter, [])),
      depths.map((depth) => depth + added),
    );
  }
});

t.test('a script that was deep does not leave its stack behind', async (t) => {
  const engine = protectedEngine();
  const script = 'local function f(n) return n > 0 and 1 + f(n - 1) or 0 end return f(10000)';
  engine.start(engine.compile(script, 'user_script'), []);
  const { frames, stack } = engine.machine.thread;
  t.strictSame([engine.result, frames.length <= 256, stack.length < 10_000], [10_000, true, true]);
});

t.test('decoded records share their keys, until one of them gets another', async (t) => {
  const script = `local record = {}
    for i = 1, 20 do record['old' .. i] = i end
    local list = cjson.decode(cjson.encode({record, record, record}))
    for n = 1, 20 do
      local changed = cjson.decode(cjson.encode(record))
      for i = 1, 5 do changed[n .. ':' .. i] = i end
      for key, value in pairs(record) do assert(list[3][key] == value and changed[key] == value) end
    end
    return cjson.decode(cjson.encode({record, record}))`;
  const list = resultOf(protectedEngine(), script) as Table;
  t.equal((list.get(1) as Table).keys, (list.get(2) as Table).keys);
});

t.test('a table finds the keys that a Map finds, at every size and age', async (t) => {
  const random = seeded(t);
  for (const range of [8, 9, 12, 16, 17, 24, 40]) {
    const [table, model] = [new Table(), new Map()];
    const keys = Array.from({ length: range }, (_, n) => (n % 3 === 0 ? -n / 7 : `key:${n}`));
    let wrong = 0;
    for (let step = 0; step < 2000; step++) {
      const [key, value] = [oneOf(random, keys), random.int(4) === 0 ? undefined : step];
      if (table.get(key) !== model.get(key)) wrong++;
      table.set(key, value);
      model.set(key, value);
    }
    t.equal(wrong, 0, `${range} keys`);
  }
});
