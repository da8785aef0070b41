/** Compares debugging sessions with Valkey, and with its recorded output in sessions.json. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { runSession } from '../../../helpers/debugger-session.js';
import { DEBUGGER_SESSIONS } from '../../../helpers/debugger-sessions.js';
import { needReference } from '../../../helpers/reference.js';
import { startServer } from '../../../helpers/server.js';
import { slowTest } from '../../../helpers/slow.js';

const RECORDING = new URL(
  '../../../../../tests/server/scripting/debugger/sessions.json',
  import.meta.url,
);

function recorded(): Record<string, string[]> {
  return JSON.parse(readFileSync(fileURLToPath(RECORDING), 'utf8'));
}

slowTest('The debugger has the same output as recorded from Valkey', async (t) => {
  const { port } = await startServer(t, {
    listen: true,
    config: { 'enable-debug-command': 'yes' },
  });
  const expected = recorded();
  for (const session of DEBUGGER_SESSIONS) {
    t.strictSame(await runSession(port, session), expected[session.name], session.name);
  }
});

t.test('The debugger has the same output as Valkey', async (t) => {
  const real = await needReference(t);
  if (real === null) return;
  const { port } = await startServer(t, {
    listen: true,
    config: { 'enable-debug-command': 'yes' },
  });
  for (const session of DEBUGGER_SESSIONS) {
    t.strictSame(
      await runSession(port, session),
      await runSession(real.port, session),
      session.name,
    );
  }
});
