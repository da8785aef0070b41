/** Byte strings that mean something in one of the text formats. */
import { byteString } from '../../protocol/bytes/bytes.js';

/** One text with most of the difficulties, for the tests that start processes. */
export const MIXED_TEXT = byteString(`it's a, "b"=#à日本`);

export const AWKWARD_TEXTS: readonly string[] = [
  MIXED_TEXT,
  ...['a b', ' a ', 'a,b', 'a=b', "a'b", "a'b'c", "'a'", 'a"b', '"a"', '#a', 'a #b', '--a', '-a'],
  ...['a\tb', 'a\nb', 'a\rb', 'a\x1a', '[a]*?', '(a)', 'a)', '%a@', 'a\\', 'a\\x41'],
  ...['Zürich', 'à', '日本', '\ufeffa', 'a\u00a0b', '“a”'].map(byteString),
];
