import { readFileSync } from 'node:fs';
import t from 'tap';
import { Config } from '../../../server/config/config.js';
import { loadConfiguration } from '../../../server/config/file.js';
import { InvalidSetting } from '../../../server/config/parameters/parameter.js';
import { PARAMETERS, parameterNamed } from '../../../server/config/parameters/table.js';

/** The lines of a file in the project's root folder. */
function linesOf(name: string): string[] {
  return readFileSync(new URL(`../../../../${name}`, import.meta.url), 'utf8').split('\n');
}

const settingLines = linesOf('valkey.conf').filter((line) => line !== '' && !line.startsWith('#'));
const settingNames = settingLines.map((line) => line.split(' ')[0] ?? '');

t.test('valkey.conf lists every parameter that has an effect, by its main name', async (t) => {
  const working = [...PARAMETERS].filter(([, row]) => row.effect !== 'none' && !row.hidden);
  t.strictSame([...new Set(settingNames)].sort(), working.map(([name]) => name).sort());
  for (const name of settingNames) t.equal(parameterNamed(name), name);
});

t.test('valkey.conf lists each parameter with its default', async (t) => {
  for (const line of settingLines) {
    const config = new Config();
    loadConfiguration(config, ['-'], { version: '', readStdin: () => line });
    const name = parameterNamed(line.split(' ')[0] ?? '');
    t.ok(name !== undefined && config.isDefault(name), line);
  }
});

/** Whether a parameter takes a number as it is, in place of each word of the value in its line. */
function takes(line: string, number: number): boolean {
  const [name = '', ...words] = line.split(' ');
  const given = words.map(() => `${number}`);
  try {
    return PARAMETERS.get(name)?.read(given).text === given.join(' ');
  } catch (error) {
    if (error instanceof InvalidSetting) return false;
    throw error;
  }
}

t.test('each range in a comment of valkey.conf is that of a parameter below it', async (t) => {
  for (const paragraph of linesOf('valkey.conf').join('\n').split('\n\n')) {
    const lines = paragraph.split('\n').filter((line) => settingLines.includes(line));
    const ranges = paragraph.replaceAll('\n#', '').matchAll(/(?<![\w.])(-?\d+) to (-?\d+)/g);
    for (const [range, first, last] of ranges) {
      const [min, max] = [Number(first), Number(last)];
      // A descending range lists codes, such as the sizes of a list node.
      const outside = min < max ? [min - 1, max + 1] : [];
      const fits = (line: string) =>
        takes(line, min) && takes(line, max) && !outside.some((number) => takes(line, number));
      t.ok(lines.some(fits), `${range}: ${lines.join(', ')}`);
    }
  }
});

t.test('docs/compatibility.md lists the parameters without effect', async (t) => {
  const lines = linesOf('docs/compatibility.md');
  const start = lines.indexOf('## Parameters without effect');
  const end = lines.findIndex((line, i) => i > start && line.startsWith('## '));
  const section = lines.slice(start, end === -1 ? undefined : end);
  const listed = section.filter((line) => /^(?:- |\s+)`/.test(line)).join(' ');
  const names = [...listed.matchAll(/`([^`]+)`/g)].map((match) => match[1]);
  const idle = [...PARAMETERS].filter(([, row]) => row.effect === 'none').map(([name]) => name);
  t.strictSame(names.sort(), idle.sort());
});
