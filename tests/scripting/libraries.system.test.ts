/**
 * Snippets for the libraries, whose replies were recorded from Valkey.
 *
 * `tests/helpers/record-corpus.ts` records them.
 */
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { LuaError } from '../../scripting/engine.js';
import { openLibraries } from '../../scripting/library/libraries.js';
import { ScriptRandom } from '../../scripting/library/script-random.js';
import { LuaEngine } from '../../scripting/lua-engine.js';
import { protectedEngine } from '../helpers/lua-engine.js';
import { evaluate } from '../helpers/lua-replies.js';
import { readCorpus } from '../helpers/record-corpus.js';

const FOLDER = fileURLToPath(new URL('../../../tests/scripting/corpus/library-', import.meta.url));

const FILES = ['string', 'pattern', 'table', 'math', 'bit', 'cjson', 'cmsgpack', 'struct'];

for (const file of FILES) {
  t.test(`Snippets of ${file} get the reply of Valkey`, async (t) => {
    const engine = protectedEngine();
    for (const { script, reply } of readCorpus(`${FOLDER}${file}.jsonl`)) {
      t.equal(evaluate(engine, script), reply, script);
    }
  });
}

/** An engine that pauses scripts at every tick. */
function restlessEngine(): LuaEngine {
  const engine = new LuaEngine({ host: { tick: () => true }, insecure: false });
  openLibraries(engine.machine, { random: new ScriptRandom(), cpuSeconds: () => 1 });
  return engine;
}

/** The error of a paused script. */
function endOf(engine: LuaEngine): unknown {
  try {
    return engine.resume();
  } catch (error) {
    return error instanceof LuaError ? error.value : error;
  }
}

t.test('Scripts can be paused and killed within library functions that would take years', (t) => {
  const endless = [
    'return string.find(string.rep("a", 30000), ".-.-.-.-b")',
    'return string.match(string.rep("a", 3000), string.rep("a*", 30) .. "b")',
    'return (string.gsub(string.rep("a", 30000), ".-.-.-.-b", ""))',
    'for each in string.gmatch(string.rep("a", 30000), ".-.-.-.-b") do end',
    'return (string.gsub("abc", ".", function() while true do end end))',
    'table.sort({ 3, 1, 2 }, function() while true do end end)',
    'table.foreach({ 1 }, function() while true do end end)',
    'table.insert({}, -2^31, 1)',
    'local t = {} for i = 1, 900 do t = { t, t } end return cjson.encode(t)',
  ];
  for (const script of endless) {
    const engine = restlessEngine();
    t.equal(engine.start(engine.compile(script, 'user_script'), []), false, script);
    for (let turn = 0; turn < 5; turn++) t.equal(engine.resume(), false, script);
    engine.kill(new LuaError('killed', true));
    t.equal(endOf(engine), 'killed', script);
  }
  t.end();
});

t.test('A script that was paused within a library function returns the same result', (t) => {
  const script = `
    local t = {}
    for i = 1, 40000 do t[i] = (i * 7919) % 40009 end
    table.sort(t)
    local found = string.find(string.rep("a", 2000) .. "b", "a*a*b$")
    return t[1] .. " " .. t[40000] .. " " .. found .. " " .. #cjson.encode(t)`;
  const engine = restlessEngine();
  let turns = 1;
  let done = engine.start(engine.compile(script, 'user_script'), []);
  for (; !done; turns++) done = engine.resume();
  t.ok(turns > 3, 'it was left more than once');
  t.equal(engine.result, '1 40008 1 228898');
  t.end();
});

t.test('A paused library function keeps its output while another engine runs', async (t) => {
  const scripts = [
    "local t = {} for i = 1, 99 do t[i] = {i, 'text'} end return cjson.encode(t)",
    "return (string.gsub(string.rep('abc', 99), 'b', '-'))",
  ];
  for (const script of scripts) {
    const [engine, other] = [protectedEngine({ leaveEvery: 7 }), protectedEngine()];
    let done = engine.start(engine.compile(script, 'user_script'), []);
    for (; !done; done = engine.resume()) evaluate(other, 'return cjson.encode({0, 0, 0})');
    other.start(other.compile(script, 'user_script'), []);
    t.equal(engine.result, other.result, script);
  }
});

t.test('Nested comparators have the depth of Lua, not that of JavaScript', async (t) => {
  const locals = Array.from({ length: 150 }, (_, i) => `v${i}`).join(', ');
  const script = `local depth, less = 0
    local function dig(n)
      local ${locals}
      if n > 0 then dig(n - 1) else table.sort({1, 2}, less) end
    end
    function less() depth = depth + 1 dig(depth % 2 * 90) end
    local _, problem = pcall(less)
    return depth .. ' ' .. problem`;
  const reply = evaluate(protectedEngine({ hotEntries: 0 }), script);
  t.equal(reply, evaluate(protectedEngine({ hotEntries: Infinity }), script));
  t.match(reply, 'C stack overflow');
});

t.test('Strings that are too long give an error', async (t) => {
  const scripts = [
    'return string.rep("x", 2^31 - 1)',
    'local s = string.rep("x", 2^26) return table.concat({ s, s, s, s, s })',
    'local s = string.rep("x", 2^26) return string.format("%s%s%s%s%s%s%s%s%s", s, s, s, s, s, s, s, s, s)',
    'local s = string.rep("x", 2^24) return (string.gsub(string.rep("y", 100), "y", s))',
    'local s = string.rep("x", 2^26) return cjson.encode({ s, s, s, s, s })',
    'local s = string.rep("x", 2^26) return cmsgpack.pack({ s, s, s, s, s })',
    'local s = string.rep("x", 2^26) return struct.pack("sssss", s, s, s, s, s)',
  ];
  const engine = protectedEngine();
  for (const script of scripts) {
    t.equal(
      evaluate(engine, script),
      '-ERR not enough memory script: on @user_script:1.\r\n',
      script,
    );
  }
});
