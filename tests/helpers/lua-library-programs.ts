/** Random Lua programs that use the libraries, and return all results in one string. */

type Random = () => number;

const below = (random: Random, end: number): number => Math.floor(random() * end);
const pick = (random: Random, choices: readonly string[]): string =>
  choices[below(random, choices.length)] ?? '';
const several = (random: Random, most: number, make: () => string): string[] =>
  Array.from({ length: below(random, most + 1) }, make);

/** `note` records the results or the error of a call, and `show` a table in the order of `pairs`. */
const program = (lines: readonly string[]): string => `local all = {}
  local function show(t)
    if type(t) ~= 'table' then return t == cjson.null and 'null' or tostring(t) end
    local text = #t .. '{'
    for key, value in pairs(t) do text = text .. show(key) .. '=' .. show(value) .. ' ' end
    return text .. '}'
  end
  local function note(...) all[#all + 1] = show({pcall(...)}) end
  ${lines.join('\n')}
  return table.concat(all, '\\n')`;

const SINGLES = 'a b : . %d %a %s [ab] [^a] %:'.split(' ');
const OTHER_ITEMS = '( ( ) ) () $ %1 %2 %bab %f[a] % ['.split(' ');
const REPLACEMENTS = [
  ...["''", "'<%0>'", "'%2%1%'", "{a = 1, [''] = 'e'}"],
  "function(...) return string.format('%s,%d', (...), select('#', ...)) end",
];

export function patternProgram(random: Random): string {
  const single = () => pick(random, SINGLES) + pick(random, ['', '', '*', '+', '-', '?']);
  const item = () => {
    const kind = below(random, 8);
    return kind === 0 ? pick(random, OTHER_ITEMS) : kind === 1 ? `(${single()})` : single();
  };
  const lines = Array.from({ length: 30 }, () => {
    const text = several(random, 40, () => pick(random, [...'aaabb:1 '])).join('');
    const items = several(random, random() < 0.1 ? 12 : 4, item).join('');
    return `do local s, p = '${text}', '${pick(random, ['', '', '^'])}${items}${pick(random, ['', '', '$'])}'
      note(string.find, s, p, ${below(random, 9) - 3})
      note(string.gsub, s, p, ${pick(random, REPLACEMENTS)})
      note(function() for a, b in s:gmatch(p) do note(tostring, a .. (b or '')) end end) end`;
  });
  return program(lines);
}

/** Numbers of all sizes, among them ties at the fourteenth digit and neighbours of the powers of ten and two. */
function numberText(random: Random): string {
  const digit = () => pick(random, [...'0123456789']);
  const run = pick(random, ['0', '9']).repeat(10 + below(random, 6));
  const digits = pick(random, [
    several(random, 17, digit).join(''),
    `${Array.from({ length: 13 }, digit).join('')}5`,
    run + digit(),
  ]);
  const text = pick(random, ['1', '9', '4']) + digits;
  const point = 1 + below(random, text.length);
  const size = pick(random, [
    `${text.slice(0, point)}.${text.slice(point)}`,
    `0.${'0'.repeat(below(random, 6))}${text}`,
    `${text}e${below(random, 60) - 40}`,
    `${2 ** below(random, 65) - below(random, 2)}`,
  ]);
  return pick(random, ['', '-']) + size;
}

export function numberProgram(random: Random): string {
  const lines = Array.from({ length: 60 }, () => {
    const text = numberText(random);
    return `do local n = tonumber('${text}')
      note(string.format, '%s %.17g %d %.0f %.3f', n, cjson.decode('${text}'), n, n, n)
      note(cjson.encode, n) note(string.byte, cmsgpack.pack(n), 1, -1) end`;
  });
  return program(lines);
}

/** Decodes records that recur, and changes some of them, which must not affect the others. */
export function recordProgram(random: Random): string {
  const key = () => pick(random, ['id', 'a', 'b', '', '1', `k${below(random, 40)}`, 'é\\n']);
  const shapes = Array.from({ length: 3 }, () => several(random, random() < 0.3 ? 60 : 6, key));
  const value = (depth: number): string => {
    if (depth > 0 && (depth > 1 || random() < 0.9))
      return pick(random, ['1', 'null', 'true', '"a\\/b"', '[ ]', '{}', '[1,2,3]']);
    const keys = shapes[below(random, shapes.length)] ?? [];
    return `{${keys.map((each) => `"${each}" : ${value(depth + 1)}`)}}`;
  };
  const change = () =>
    `list[${1 + below(random, 8)}][${pick(random, [`'${key()}'`, '1', '2'])}] = ${pick(random, ['7', 'nil'])}`;
  const json = `[${Array.from({ length: 8 }, () => value(0))}]`;
  const cut = below(random, json.length);
  const changes = () => `${several(random, 30, change).join(' ')} note(unpack, list)
    for i = 1, 8 do for n = 0, 39 do all[#all + 1] = list[i]['k' .. n] and n or nil end end`;
  return program([
    `local list = cjson.decode([==[${json}]==]) ${changes()} note(cjson.encode, list)`,
    `list = cmsgpack.unpack(cmsgpack.pack(list)) ${changes()}`,
    `note(cjson.decode, [==[${json.slice(0, cut)}${json.slice(cut + 1)}]==])`,
  ]);
}

const COMPARISONS = [
  ...['return a < b', 'return a % 3 > b % 3', 'return rawequal(a, b)', 'return a + "0" < b'],
  ...['if calls == 20 then error("no") end return a < b', 'return select(2, pcall(less, a, b))'],
  ...['return less(b, a)', 'table.sort({3, 1, 2}, less) return ("%d"):format(a) < b .. ""'],
];

export function sortProgram(random: Random): string {
  const lines = COMPARISONS.map(
    (body) => `do local t, calls = {${several(random, 40, () => `${below(random, 30)}`)}}, 0
      note(table.sort, t, function(a, b) calls = calls + 1 ${body} end)
      note(table.concat, t, calls) end`,
  );
  return program(['local function less(a, b) return a < b end', ...lines]);
}
