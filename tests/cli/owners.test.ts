/** Which stored data each server gets after an edit of the project. */
import t from 'tap';
import { assign, asUnused } from '../../cli/exec/owners.js';

/** `name@address$variable#settings`, of which all but the address are optional. */
function server(text) {
  const [, name, address, mark, settings = ''] = /^(?:(\w+)@)?(\w+)(\$\w+)?(?:#(\w+))?$/.exec(text);
  return { name, addresses: [address], marks: mark ? [mark] : [], settings };
}

/**
 * Runs one project after the other. Directories are numbered as they are created.
 *
 * @param runs - Each has its servers, and perhaps `old=new` or `-old`.
 * @returns For each run, the directory of each server, or `?` if it is rejected.
 */
function directoriesOf(runs) {
  let record = [];
  return runs.split(' | ').map((run) => {
    const words = run.split(' ');
    const moved = words.filter((one) => one.includes('=')).map((one) => one.split('='));
    const removed = words.filter((one) => one.startsWith('-')).map((one) => one.slice(1));
    const servers = words.filter((one) => !/[=-]/.test(one)).map(server);
    const { doubtful, former, holdings } = assign(servers, record, { moved, removed });
    if (doubtful.length > 0) return '?';
    let count = record.length;
    const inUse = servers.map((one) => ({
      ...one,
      directory: holdings.get(one)?.directory ?? `${count++}`,
      former: former.get(one),
      isInUse: true,
    }));
    const unused = record.filter((one) => ![...holdings.values()].includes(one));
    record = [...inUse, ...unused.map((one) => asUnused(one, servers))];
    return inUse.map(({ directory }) => directory).join('');
  });
}

const TABLES = {
  'a name, a variable or an address keeps the data': [
    ['a@x b@y | b@x a@y', '01 10'],
    ['x$A y$B | y$A x$B', '01 01'],
    ['x y | y z x', '01 120'],
    ['x | a@x | a@y', '0 0 0'],
    ['a@x b@y | a@x | a@x b@y', '01 0 01'],
  ],
  'an edit that could mean two things is rejected until the user decides': [
    ['a@x | b@x', '0 ?'],
    ['x | y', '0 ?'],
    ['x#one y#two | y#one z#two', '01 ?'],
    ['a@x | b@x a=b', '0 0'],
    ['a@x | b@x -a', '0 1'],
    ['x | y x=y', '0 0'],
  ],
  'a move holds in both directions': [
    ['a@x | b@x a=b | a@x | b@x | a@x', '0 0 0 0 0'],
    ['x | y x=y | x | y', '0 0 0 0'],
    ['a@x | b@x a=b | c@x b=c | a@x | b@x', '0 0 0 0 0'],
    ['a@x c@z | b@x c@z a=b | c@z a@x', '01 01 10'],
  ],
  'a move does not give the data to a second server': [
    ['a@x | b@x a=b | a@y b@x', '0 0 10'],
    ['x | y x=y | x y', '0 0 10'],
    ['a@x | b@x a=b | c@x', '0 0 ?'],
  ],
};

for (const [title, rows] of Object.entries(TABLES))
  t.test(title, async (t) => {
    for (const [runs, expected] of rows) t.equal(directoriesOf(runs).join(' '), expected, runs);
  });
