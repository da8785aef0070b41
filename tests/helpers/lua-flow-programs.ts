/**
 * Random Lua programs of nested loops, branches, closures and calls. Most statements succeed, so that loops run many
 * times. Each program ends, and returns a record of the values that it has seen.
 */

/** Where a statement stands. */
interface Scope {
  /** Variables that hold numbers, and may be assigned. */
  readonly variables: readonly string[];
  /** How many more blocks may be opened. */
  readonly depth: number;
  readonly isInLoop: boolean;
}

class FlowGenerator {
  private readonly random: () => number;
  private names = 0;

  constructor(random: () => number) {
    this.random = random;
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.random() * choices.length)] as T;
  }

  private number(scope: Scope, depth = 2): string {
    if (depth === 0 || this.random() < 0.3) {
      return this.pick([
        ...scope.variables,
        ...scope.variables,
        '1',
        '2',
        '7',
        '0.5',
        'point.x',
        '#list',
      ]);
    }
    const [x, y] = [this.number(scope, depth - 1), this.number(scope, depth - 1)];
    return this.pick([
      ...[`(${x} + ${y})`, `(${x} - ${y})`, `(${x} * ${y} % 11)`, `(${x} / 4)`, `(3 - -${x})`],
      ...[`(${this.condition(scope, depth - 1)} and ${x} or ${y})`, `(list[${x}] or ${y})`],
      ...[
        `add(${x}, ${y})`,
        `add(both(${x}, ${y}))`,
        `math.max(${x}, both(${y}, 1))`,
        `later(${x})`,
      ],
      ...[`point:plus(${x})`, `magic[${x}]`, `(magic + ${x})`, `magic(${x})`, `('3' + ${x})`],
      ...[`#(${x} .. 'a' .. ${y})`, `#('a' .. ${x})`, `#('a' .. magic .. ${x})`, `('abc'):len()`],
      ...[
        `select('#', ...)`,
        `#{${x}, ...}`,
        `deep(${this.pick(['3', '3', '3', '130'])})`,
        `((${x} % 3) ^ 2)`,
      ],
    ]);
  }

  private condition(scope: Scope, depth = 2): string {
    const [x, y] = [this.number(scope, Math.min(depth, 1)), this.number(scope, 0)];
    const simple = this.pick([
      `${x} < ${y}`,
      `${x} >= ${y}`,
      `${x} == ${y}`,
      `${x} ~= 2`,
      `list[${x}]`,
    ]);
    if (depth === 0) return simple;
    const other = this.condition(scope, depth - 1);
    return this.pick([
      ...[simple, simple, `(${simple} and ${other})`, `(${simple} or ${other})`, `not (${other})`],
      ...['magic < twin', 'magic == twin', 'list == point', `'a' .. ${x} < 'a2'`],
    ]);
  }

  private simpleStatement(scope: Scope): string {
    const [v, w] = [this.pick(scope.variables), this.pick(scope.variables)];
    const [x, y] = [this.number(scope), this.number(scope, 1)];
    const condition = this.condition(scope);
    return this.pick([
      ...[
        `${v} = ${x} % 13`,
        `${v}, ${w} = both(${w}, ${x} % 5)`,
        `${v} = ${v} + 1`,
        `point.x = ${x} % 9`,
      ],
      ...[`note(${x})`, `note(${v}, ${condition})`, `note(${x}, ...)`, `magic.y = ${x}`],
      ...[`list[math.floor(${x}) % 4 + 1] = ${y} % 7`, `note((list[${x}] or ${condition}), nil)`],
      `kept[#kept % 5 + 1] = function() ${v} = ${v} + 1 return ${w} end`,
      'if kept[1] then note(kept[#kept]()) end',
      `if ${condition} then ${scope.isInLoop ? 'break' : 'note(1)'} end`,
      `if ${condition} and ${x} < 0 then ${this.pick([`return ${y}, ...`, `return add(${v}, 1)`, 'return'])} end`,
      `if ${condition} and ${x} < 0 then ${this.pick([`${v} = ${v}.z`, `note(${v} + {})`, `${v}()`, "error('e')"])} end`,
      `if coroutine.running() and mayYield then ${v} = coroutine.yield(${x}) end`,
    ]);
  }

  private compoundStatement(outer: Scope): string {
    const name = `v${++this.names}`;
    const scope = { ...outer, depth: outer.depth - 1 };
    const named = { ...scope, variables: [...scope.variables, name] };
    const loop = (of: Scope) => this.block({ ...of, isInLoop: true });
    const body = () => `function(${name}, ...) ${this.block({ ...named, isInLoop: false })} end`;
    const x = this.number(outer, 1);
    const condition = this.condition(outer);
    return this.pick([
      () =>
        `for ${name} = ${this.pick(['1, 3', '4, 1, -2', '1, 0', `'1', 2, 0.5`, `${x} % 2, 3`])} do ${loop(named)} end`,
      () =>
        `for _, ${name} in ${this.pick(['ipairs(list)', 'pairs({4, y = 5})', 'upTo(3)', 'upTo(0)', 'next, {1, 2}, (none or nil)'])} do ${loop(named)} end`,
      () => `while fuel() and (${condition}) do ${loop(scope)} end`,
      () => `while true do ${loop(scope)} if not fuel() then break end end`,
      () =>
        `repeat local ${name} = ${x} ${loop(named)} until not fuel() or ${this.condition(named)}`,
      () => `if ${condition} then ${this.block(scope)} else ${this.block(scope)} end`,
      () =>
        `if ${condition} then ${this.block(scope)} elseif ${x} > 2 then ${this.block(scope)} end`,
      () => `do local ${name} = ${x} ${this.block(named)} end`,
      () => `note((${body()})(${x}, 8, 9))`,
      () => `note(protected(${body()}, ${x}))`,
      () => `drain(${body()}, ${x})`,
    ])();
  }

  block(scope: Scope): string {
    const statement = () =>
      scope.depth > 0 && this.random() < 0.5
        ? this.compoundStatement(scope)
        : this.simpleStatement(scope);
    return Array.from({ length: this.pick([0, 1, 1, 2, 2, 3]) }, statement).join('\n');
  }
}

/** Functions and objects for the statements. Lua 5.1 cannot yield across `pcall`, so `mayYield` is false in it. */
const PRELUDE = `local out, list, kept, turns, mayYield, none = {}, {1, 2, 3, 4}, {}, 0, false, nil
local function note(...)
  for i = 1, select('#', ...) do
    local value = select(i, ...)
    out[#out + 1] = value == 0 and '0' or tostring(value)
  end
end
local function fuel() turns = turns + 1 return turns % 4 > 0 and turns < 500 end
local function add(x, y) return x + y end
local function both(x, y) return x, y end
local function later(x) return add(x, 1) end
local function deep(n) if n == 0 then return 0 end return 1 + deep(n - 1) end
local function upTo(n) return function(_, i) if i < n then return i + 1, i end end, nil, 0 end
local function within(yields, f, ...)
  local before = mayYield
  mayYield = yields
  local isFine, result = f(...)
  mayYield = before
  return isFine, result
end
local function protected(...) return within(false, pcall, ...) end
local function drain(f, x)
  local co = coroutine.create(f)
  repeat note(within(true, coroutine.resume, co, x % 5)) until coroutine.status(co) == 'dead'
end
local point = setmetatable({x = 1}, {__index = {plus = function(self, n) return self.x + n end}})
local meta = {
  __index = function(_, k) return k % 3 end, __newindex = function(_, _, v) note(v) end,
  __add = function(_, n) return n + 2 end, __call = function(_, n) return n end,
  __concat = function() return 'joined' end, __lt = fuel, __eq = fuel,
}
local magic, twin = setmetatable({}, meta), setmetatable({}, meta)`;

/** @param random - Returns a number from 0 (inclusive) to 1 (exclusive). */
export function flowProgram(random: () => number): string {
  const generator = new FlowGenerator(random);
  const parts = Array.from({ length: 4 }, () => {
    const block = generator.block({ variables: ['a', 'b'], depth: 3, isInLoop: false });
    return `for n = 1, 3 do note(protected(function(a, b, ...) ${block}\nnote(a, b) end, n, 2, 3)) end`;
  });
  return `${PRELUDE}\n${parts.join('\n')}\nreturn out`;
}
