/** Lua: random programs, random requests by `redis.call`, and library functions with unusual arguments. */
import { brokenProgram, randomProgram, tableProgram } from '../../helpers/lua-programs.js';
import { oneOf } from '../../helpers/one-of.js';
import type { Attacker, Means } from '../attackers.js';
import { ask, event, type Step, type Words } from '../step.js';

const FUNCTIONS = [
  ...['string.rep', 'string.format', 'string.gsub', 'string.find', 'string.gmatch', 'string.sub'],
  ...['string.byte', 'string.char', 'string.upper', 'table.concat', 'table.insert', 'table.remove'],
  ...['table.sort', 'unpack', 'select', 'tonumber', 'tostring', 'setmetatable', 'rawset', 'next'],
  ...[
    'math.random',
    'math.randomseed',
    'math.fmod',
    'math.ldexp',
    'bit.lshift',
    'bit.tohex',
    'bit.bnot',
  ],
  ...['cjson.encode', 'cjson.decode', 'cmsgpack.pack', 'cmsgpack.unpack', 'cmsgpack.unpack_limit'],
  ...[
    'struct.pack',
    'struct.unpack',
    'struct.size',
    'loadstring',
    'load',
    'pcall',
    'xpcall',
    'error',
  ],
  ...['coroutine.wrap', 'coroutine.resume', 'redis.sha1hex', 'redis.error_reply', 'redis.setresp'],
  ...['redis.log', 'redis.call', 'redis.pcall', 'redis.acl_check_cmd', 'redis.replicate_commands'],
];

const VALUES = [
  ...[
    'nil',
    'true',
    '0',
    '1',
    '-1',
    '2',
    '3.7',
    '2^31',
    '-2^31',
    '2^53',
    '2^63',
    '1e308',
    '1/0',
    '0/0',
  ],
  ...[
    "''",
    "'a'",
    "'%d%s%q'",
    "'%99.99f'",
    "'(.-)%1'",
    "'[%a-'",
    "'%b()'",
    "'*a'",
    "'>I4s'",
    "'!8ic0'",
  ],
  ...[
    "('x'):rep(1e5)",
    "('['):rep(3000)",
    "('\\145'):rep(999)",
    "'\\255\\0'",
    '\'{"a":[1,null]}\'',
  ],
  ...['{}', '{1, 2, 3}', '{1, nil, 3}', '{a = {b = {}}}', 't', 'function() end', 'tostring', 'f'],
];

/** Endless scripts. They write nothing, so that SCRIPT KILL can end them. */
const ENDLESS = [
  ...['while true do end', 'repeat pcall(f) until false', 'local function g() return g() end g()'],
  'while true do redis.pcall("get", "a") end',
];
/** Endless scripts are rare, because they take a hundred times as long as other steps. */
const ENDLESS_ONE_IN = 200;

/** Scripts that run the request in their arguments. */
const CALLS = [
  'return redis.call(unpack(ARGV))',
  'redis.setresp(3) return redis.pcall(unpack(ARGV))',
  'for _ = 1, 5 do redis.pcall(unpack(ARGV)) end return redis.pcall(unpack(ARGV))',
];

const PRELUDE = 'local t = {} t[1] = t local function f(...) return ... end';

export function scriptAttacker({ random, request, client }: Means): Attacker {
  const unit = () => random.unit();
  const evaluate = (script: string, ...args: Words): Step => {
    return ask(client(), ['EVAL', script, '0', ...args]);
  };
  const functionCall = () => {
    const args = Array.from({ length: random.int(5) }, () => oneOf(random, VALUES)).join(', ');
    return `${PRELUDE} return {pcall(${oneOf(random, FUNCTIONS)}, ${args || 'nil'})}`;
  };
  const next = (): readonly Step[] => {
    if (random.int(ENDLESS_ONE_IN) === 0) {
      const endless = evaluate(`${PRELUDE} ${oneOf(random, ENDLESS)}`);
      return [
        endless,
        event('wait', '10'),
        ask(client(), request()),
        ask(client(), ['SCRIPT', 'KILL']),
      ];
    }
    switch (random.int(9)) {
      case 0:
        return [evaluate(randomProgram(unit, 5))];
      case 1:
        return [evaluate(brokenProgram(unit, [randomProgram(unit, 3)]))];
      case 2:
        return [evaluate(tableProgram(unit, 40))];
      case 3:
      case 4:
        return [evaluate(oneOf(random, CALLS), ...request())];
      default:
        return [evaluate(functionCall())];
    }
  };
  return { next };
}
