/** The end of the output of the command that `exec` has run. */
import type { ComponentChildren as Children } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { Scroller } from '../../components/basics.js';
import { size } from '../../data/format.js';
import type { Report } from '../../data/setup.js';
import { bytesOfText } from '../../data/text.js';
import { type KeyName, linkToEvents, withCalls } from './rows.js';

/** How common test runners begin the line of a failure. */
const FAILURE = /^([ \t]*(?:not ok |(?:--- )?FAIL|[✖×●] |E {2,}|\w*Error\b).*)/m;
/** Only a name with a colon is taken for a key. Others are too often ordinary words. */
const WORD = /([^\s"'`()[\],;=]+)/;

export function Output({ report }: { readonly report: Report }) {
  const { cutBytes = 0, text = '' } = report.output ?? {};
  const box = useRef<HTMLPreElement>(null);
  useLayoutEffect(() => box.current?.parentElement?.scrollTo(0, box.current.scrollHeight), []);
  const parts = useMemo(() => {
    const keys = keysOf(report);
    const linked = (part: string) => withLinks(part, keys);
    return text
      .split(FAILURE)
      .map((part, i) => (i % 2 === 0 ? linked(part) : <span class="bad">{linked(part)}</span>));
  }, []);
  const showFailure = () => box.current?.querySelector('.bad')?.scrollIntoView();
  return (
    <div class="run-output">
      <div>
        <h2>Output</h2>
        {cutBytes > 0 && <span class="muted">without its first {size(cutBytes)}</span>}
        {parts.length > 1 && (
          <button type="button" class="link" onClick={showFailure}>
            Go to the first failure
          </button>
        )}
      </div>
      <Scroller label="Output of the command" class="lines">
        <pre ref={box}>{parts}</pre>
      </Scroller>
    </div>
  );
}

/** A name that several servers or databases have leads to the last one. */
function keysOf({ events }: Report): Map<string, KeyName> {
  const named = new Map<string, KeyName>();
  for (const { db, keys, server } of (events ?? []).flatMap(withCalls))
    for (const name of keys) if (name.includes(':')) named.set(name, { db, name, server });
  return named;
}

function withLinks(text: string, keys: ReadonlyMap<string, KeyName>): Children {
  const parts: Children[] = [];
  let plain = '';
  for (const word of text.split(WORD)) {
    const key = word.includes(':') && keys.get(bytesOfText(word));
    if (key) parts.push(plain, <a href={linkToEvents(key)}>{word}</a>);
    plain = key ? '' : plain + word;
  }
  return [...parts, plain];
}
