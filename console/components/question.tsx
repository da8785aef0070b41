/** Asks before a command that deletes much or stops a server, and names what it will hit. */
import { infoFields, infoRecords } from '../../protocol/info-fields.js';
import type { Session } from '../connection/session.js';
import type { Terminal } from '../connection/terminal.js';
import { consequenceOf, isLocal } from '../data/dangers.js';
import { counted } from '../data/format.js';
import { textOf } from '../data/text.js';
import { useLoad } from './hooks.js';

export function Question(props: {
  session: Session;
  terminal: Terminal;
  words: readonly string[];
}) {
  const { session, terminal, words } = props;
  const { node } = terminal;
  const read = async () => infoFields(`${await node.main.call('INFO', 'keyspace')}`);
  const { value: info } = useLoad(read, [words]);
  const keysIn = (db?: number) => {
    if (info === undefined) return '';
    const counts = infoRecords(info, /^db(\d+)$/).filter(
      ([id]) => Number(id) === (db ?? Number(id)),
    );
    return ` (${counted(
      counts.reduce((sum, [, { keys }]) => sum + Number(keys), 0),
      'key',
    )})`;
  };
  const aim = { db: terminal.nextDb, address: session.addressOf(node), keysIn };
  const args = words.slice(1).map((word) => textOf(word));
  const others = session.members.filter(({ id, slots }) => id !== node.id && slots.length > 0);
  const notTo =
    others.length > 0 ? `, not to ${others.map(({ address }) => address).join(' or ')}` : '';
  return (
    <div class="question notice warn" role="alertdialog" aria-labelledby="question">
      <p id="question">
        <strong>{textOf(words[0] ?? '').toUpperCase()}</strong> {consequenceOf(words)?.(aim, args)}.
        {session.mode === 'cluster' && isLocal(words) && ` It is sent to this node only${notTo}.`}{' '}
        Type yes to run it.
      </p>
      <div class="tools">
        <button type="button" onClick={() => terminal.answer(false)}>
          Cancel
        </button>
        <button type="button" class="danger" onClick={() => terminal.answer(true)}>
          Run
        </button>
      </div>
    </div>
  );
}
