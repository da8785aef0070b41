/** Keeps the command line and the pages in one database, and has the pages follow its writes. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { linkTo, useRedraw } from '../components/hooks.js';
import type { ConsoleLogin } from '../connection/channel.js';
import type { Session } from '../connection/session.js';
import type { TabStore } from '../connection/tab-store.js';
import { Terminal } from '../connection/terminal.js';
import { readCommandNames } from '../data/command-docs.js';

/** The pages whose address has a database. */
const WITH_DATABASE = /^#(keys|search)\/(\d+)(\/|$)/;
/** Commands that can change data although they are not in `@write`. */
const MAY_WRITE = /^(EVAL|EVALSHA|FCALL|EXEC|DEBUG|MODULE|ACL|REPLICAOF|SLAVEOF|CLUSTER|FT\.\S*) /;

/** `revision` changes after each command that may have changed data. */
export function useTerminal(
  session: Session,
  store: TabStore,
  loggedIn: (login: ConsoleLogin) => void,
) {
  const redraw = useRedraw(16);
  const [revision, setRevision] = useState(0);
  const writes = useRef<Promise<string[] | null> | null>(null);
  const terminal = useMemo(() => {
    const ran = async (words: readonly string[]) => {
      writes.current ??= session.home.main
        .call('COMMAND', 'LIST', 'FILTERBY', 'ACLCAT', 'write')
        .then(readCommandNames, () => null);
      const line = `${words.slice(0, 2).join(' ').toUpperCase()} `;
      const isWrite = (await writes.current)?.some((name) => line.startsWith(`${name} `)) ?? true;
      if (isWrite || MAY_WRITE.test(line)) setRevision((old) => old + 1);
    };
    const selected = (db: number) => {
      const [, page = '', shown = db] = WITH_DATABASE.exec(location.hash) ?? [];
      if (Number(shown) !== db) location.replace(linkTo(page, db));
    };
    const { db = 0, origin } = store.kept;
    const first = Number(WITH_DATABASE.exec(location.hash)?.[2] ?? db);
    return new Terminal(session, session.nodeWith(origin), first, {
      changed: redraw,
      loggedIn,
      ran,
      selected,
    });
  }, [session]);
  // Before the page of a new address is drawn.
  const [, , shown] = WITH_DATABASE.exec(location.hash) ?? [];
  if (shown !== undefined) terminal.moveTo(Number(shown), terminal.node);
  const { db, node } = terminal;
  useLayoutEffect(() => store.update({ db, origin: node.origin }), [db, node]);
  useEffect(() => () => terminal.close(), [terminal]);
  return { revision, terminal };
}
