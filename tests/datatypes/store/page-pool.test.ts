import { types } from 'node:util';
import t from 'tap';
import { PagePool } from '../../../datatypes/store/page-pool.js';
import { oneOf, seeded } from '../../helpers/seeded.js';

const MIB = 1024 * 1024;

const takeMany = (pool, count, ...args) => Array.from({ length: count }, () => pool.take(...args));

t.test('a page has one user at a time, and all memory is accounted for', async (t) => {
  const random = seeded(t);
  const pool = new PagePool();
  const { makePage } = pool;
  let madeBytes = 0;
  pool.makePage = (bytes, isMapped) => {
    madeBytes += bytes;
    return makePage(bytes, isMapped);
  };
  const used = [];
  const dropped = new Set();
  const wrong = [];
  for (let step = 0; step < 3000; step++) {
    const action = random.int(12);
    if (action === 0) pool.dropIdle();
    else if (action === 1) pool.dropSpare(random.int(10_000));
    else if (action < 7 && used.length > 0) {
      const [page] = used.splice(random.int(used.length), 1);
      if (action === 2) dropped.add(page);
      pool[action === 2 ? 'drop' : 'recycle'](page);
    } else {
      const length = oneOf(random, [4096, 4097, 4500, 9000]);
      const page = pool.take(length, random.int(2) === 0);
      const fits = page.byteLength >= length && page.byteLength <= length * 1.5;
      if (!fits || used.includes(page) || dropped.has(page)) wrong.push(step);
      used.push(page);
    }
    if (used.reduce((sum, page) => sum + page.byteLength, pool.idleBytes) !== madeBytes)
      wrong.push(step);
  }
  t.strictSame(wrong, []);
});

t.test('at most 32 MB come from the C library, which may not return them', async (t) => {
  const pool = new PagePool();
  for (let round = 0; round < 2; round++) {
    const pages = takeMany(pool, 40, MIB, false);
    t.equal(pages.filter((page) => !types.isSharedArrayBuffer(page)).length, 32);
    for (const page of pages) pool.drop(page);
  }
});

t.test('only pages that were unused for a whole period are dropped', async (t) => {
  const pool = new PagePool();
  for (const page of takeMany(pool, 5, MIB)) pool.recycle(page);
  pool.dropIdle();
  t.equal(pool.spareBytes, 5 * MIB);
  for (const page of takeMany(pool, 2, MIB - 1000)) pool.recycle(page);
  pool.dropIdle();
  t.strictSame([pool.spareBytes, pool.droppedBytes], [2 * MIB, 3 * MIB]);
});

t.test('idle pages stay available unless they are worth a collection', async (t) => {
  const pool = new PagePool();
  for (const page of takeMany(pool, 5, MIB)) pool.recycle(page);
  for (let i = 0; i < 2; i++) pool.dropIdle(6 * MIB);
  t.strictSame([pool.spareBytes, pool.droppedBytes], [5 * MIB, 0]);
  pool.dropIdle(5 * MIB);
  t.strictSame([pool.spareBytes, pool.droppedBytes], [0, 5 * MIB]);
});

t.test('slightly larger spare pages are reused, but waste at most 16 MB', async (t) => {
  const pool = new PagePool();
  for (const page of takeMany(pool, 20, 10 * MIB)) pool.recycle(page);
  for (let round = 0; round < 2; round++) {
    const pages = takeMany(pool, 9, 8 * MIB);
    t.strictSame(
      pages.map((page) => page.byteLength / MIB),
      [...Array(8).fill(10), 8],
    );
    for (const page of pages) pool[page.byteLength > 8 * MIB ? 'recycle' : 'drop'](page);
  }
});

t.test('a value that keeps growing leaves a bounded amount of memory behind', async (t) => {
  const pool = new PagePool();
  for (let size = 1; size <= 64; size++) pool.recycle(pool.take(size * MIB));
  t.ok(pool.idleBytes <= (32 + 64 + 64) * MIB, `${pool.idleBytes} bytes`);
});

t.test('spare pages are given up before an allocation fails', async (t) => {
  const pool = new PagePool();
  pool.recycle(pool.take(MIB));
  pool.makePage = (bytes) => {
    if (pool.idleBytes + bytes > 2 * MIB) throw new RangeError('no memory');
    return new ArrayBuffer(bytes);
  };
  t.equal(pool.take(2 * MIB).byteLength, 2 * MIB);
  t.throws(() => pool.take(3 * MIB), /no memory/);
});

t.test('reserveBytes limits the idle pages while sizes change', async (t) => {
  const pool = new PagePool();
  pool.reserveBytes = 2 * MIB;
  const used = takeMany(pool, 24, MIB);
  let mostIdle = 0;
  for (const page of used) {
    pool.recycle(page);
    takeMany(pool, 2, MIB / 2);
    mostIdle = Math.max(mostIdle, pool.idleBytes);
  }
  t.ok(mostIdle <= 6 * MIB, `${mostIdle} bytes`);
});

t.test('where memory is short, a borrowed page may be much larger, within a limit', async (t) => {
  const pool = new PagePool();
  for (const page of takeMany(pool, 4, 2 * MIB)) pool.recycle(page);
  const borrow = () => pool.borrow(MIB / 4).byteLength / MIB;
  t.equal(borrow(), 0.25);
  pool.reserveBytes = 2 * MIB;
  t.strictSame([borrow(), borrow(), borrow()], [2, 2, 0.25]);
});
