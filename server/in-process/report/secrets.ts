/** Takes passwords out of recorded replies: a report is passed around, and kept by CI. */
import type { CommandEvent } from '../../../console/data/setup.js';
import { PARAMETERS } from '../../config/parameters/table.js';
import { REDACTED, type RecordedCommand } from './recorder.js';

const REDACTED_BULK = `$${REDACTED.length}\r\n${REDACTED}\r\n`;

export function withoutSecrets(recorded: RecordedCommand): Omit<CommandEvent, 'node'> {
  const { name, secrets, ...event } = recorded;
  if (name === 'acl|genpass') return { ...event, reply: REDACTED_BULK };
  // A transaction may hold any of these commands.
  let reply = /^(config|acl|sentinel)\||^exec$/.test(name)
    ? withoutSettings(event.reply)
    : event.reply;
  if (/^acl\||^exec$/.test(name)) reply = reply.replace(/[\da-f]{64}/g, '*'.repeat(64));
  for (const secret of reply.startsWith('-') ? secrets : []) {
    // The rules of ACL SETUSER are secrets as a whole, but only these hold a password.
    const isPassword = !name.startsWith('acl|') || /^[<>#!(]/.test(secret);
    if (isPassword && secret !== '') reply = reply.replaceAll(`'${secret}'`, `'${REDACTED}'`);
  }
  return { ...event, reply };
}

/** Replaces the value after each name of a sensitive parameter. The reply may be cut anywhere. */
function withoutSettings(reply: string): string {
  const sensitive = [...PARAMETERS].flatMap(([name, { alias = name, sensitive }]) =>
    sensitive ? [name, alias] : [],
  );
  const names = [...sensitive, 'sentinel-pass'].join('|');
  const found = [
    ...reply.matchAll(new RegExp(`(?<=\\n(?:${names})\\r\\n)\\$([1-9]\\d*)\\r\\n`, 'gi')),
  ];
  return found.reduceRight((text, { 0: header, 1: length, index }) => {
    const end = index + header.length + Number(length) + 2;
    return text.slice(0, index) + REDACTED_BULK + text.slice(end);
  }, reply);
}
