// Loaded before the tests when they are filtered. tap marks a test as skipped in its options object, which would also
// skip every other test that shares the object.
import t from 'tap';

/** @type {{ test: (...args: any[]) => any }} */
const { test } = t;
t.test = (...args) => test(...args.map((arg) => (typeof arg === 'object' ? { ...arg } : arg)));
