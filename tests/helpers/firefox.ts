/** Debian's Firefox, by WebDriver BiDi. Playwright needs a patched build, or commands that this one lacks. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { WebSocket } from 'ws';
import { endWithParent } from './end-with-parent.js';
import { until, untilReply } from './until.js';

const PROGRAM = 'firefox-esr';
/** Without names, it reaches none of its vendor's services. */
const PREFERENCES = 'user_pref("network.dns.disabled", true);\n';
const ENTER = '\ue007';

export const WITH_FIREFOX = {
  skip:
    spawnSync(PROGRAM, ['--version']).status !== 0 && `SKIPPED: ${PROGRAM} is not on this machine`,
};

async function launch(t: Test): Promise<WebSocket> {
  const profile = mkdtempSync(join(tmpdir(), 'valkey-ts-firefox-'));
  writeFileSync(join(profile, 'user.js'), PREFERENCES);
  const args = ['--headless', '--no-remote', '--profile', profile, '--remote-debugging-port', '0'];
  const child = spawn(PROGRAM, args, { detached: true, stdio: ['ignore', 'ignore', 'pipe'] });
  endWithParent(child);
  const exited = once(child, 'exit');
  t.teardown(async () => {
    process.kill(-(child.pid as number), 'SIGKILL');
    await exited;
    child.stderr.destroy();
    rmSync(profile, { recursive: true, force: true, maxRetries: 10 });
  });
  let said = '';
  child.stderr.on('data', (text) => {
    said += text;
  });
  await untilReply(async () => said, /listening on ws:\S+\n/);
  const socket = new WebSocket(`${/listening on (ws:\S+)/.exec(said)?.[1]}/session`);
  await once(socket, 'open');
  return socket.on('error', () => {});
}

/** Opens a tab. `problems` gets the errors of its pages. */
export async function openFirefox(t: Test) {
  const socket = await launch(t);
  const answers = new Map();
  const problems: string[] = [];
  socket.on('message', (text) => {
    const message = JSON.parse(`${text}`);
    if (message.type !== 'event') answers.set(message.id, message);
    else if (message.params.level === 'error') problems.push(message.params.text);
  });
  let lastId = 0;
  const send = async (method: string, params: object) => {
    const id = ++lastId;
    socket.send(JSON.stringify({ id, method, params }));
    await until(() => answers.has(id), method);
    if (answers.get(id).type === 'error') throw new Error(`${method}: ${answers.get(id).message}`);
    return answers.get(id).result;
  };
  await send('session.new', { capabilities: {} });
  await send('session.subscribe', { events: ['log.entryAdded'] });
  const { context } = await send('browsingContext.create', { type: 'tab' });
  const evaluate = async (expression: string) => {
    const params = { expression, target: { context }, awaitPromise: false };
    return (await send('script.evaluate', params)).result?.value;
  };
  const find = (selector: string) => `document.querySelector(${JSON.stringify(selector)})`;
  /** Waits for an element, and calls one of its methods. */
  const invoke = (selector: string, method: string) =>
    until(() => evaluate(`${find(selector)}.${method}(), true`), selector);
  return {
    problems,
    open: (url: string) => send('browsingContext.navigate', { context, url, wait: 'complete' }),
    reload: () => send('browsingContext.reload', { context, wait: 'complete' }),
    click: (selector: string) => invoke(selector, 'click'),
    shows: (selector: string, wanted: RegExp) =>
      untilReply(() => evaluate(`${find(selector)}.innerText.replace(/\\s+/g, ' ')`), wanted),
    /** Types into an input, in place of its text. A line feed is Enter. */
    async type(selector: string, text: string) {
      await invoke(selector, 'select');
      await invoke(selector, 'focus');
      const actions = [...text.replaceAll('\n', ENTER)].flatMap((value) =>
        ['keyDown', 'keyUp'].map((type) => ({ type, value })),
      );
      await send('input.performActions', {
        context,
        actions: [{ type: 'key', id: 'keys', actions }],
      });
    },
  };
}
