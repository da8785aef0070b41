/** Runs a test file in namespaces with their own loopback interface, hosts file and name server. */
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Test } from 'tap';
import { temporaryFolder } from './program.js';
import { needsOwnNetwork, OWN_NETWORK } from './project.js';

const INSIDE = '--in-own-namespaces';
const HEADER_BYTES = 12;

/** Runs the file at `url` again in new namespaces, where this calls `declareTests`. */
export async function onOwnHost(t: Test, url: string, declareTests: () => unknown) {
  if (process.argv.includes(INSIDE)) return declareTests();
  const [unshare, ...args] = OWN_NETWORK;
  const command = ['--mount', ...args, process.execPath, fileURLToPath(url), INSIDE];
  return t.spawn(unshare, command, { ...needsOwnNetwork(), timeout: 900_000 }, 'in namespaces');
}

/** An IPv4 address, a server failure, or no reply at all. */
type Answer = `127.${string}` | 'fail' | 'silent';

/** Serves names of one label. A name without an answer does not exist. */
export async function startNameServer(t: Test, hosts: string) {
  const directory = temporaryFolder(t);
  const files = {
    hosts,
    'host.conf': 'multi on\n',
    'nsswitch.conf': 'hosts: files dns\n',
    // A silent name stays pending for a minute, which is longer than a test waits for anything.
    'resolv.conf': 'nameserver 127.0.0.1\nsearch test\noptions timeout:30 attempts:2\n',
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(directory, name), text);
    execFileSync('mount', ['--bind', join(directory, name), `/etc/${name}`]);
  }
  const answers = new Map<string, Answer>();
  const held = new Map<string, Promise<void>>();
  const asked: string[] = [];
  const socket = createSocket('udp4', async (query, { port, address }) => {
    const name = query.toString('latin1', HEADER_BYTES + 1, HEADER_BYTES + 1 + query[HEADER_BYTES]);
    const typeAt = query.indexOf(0, HEADER_BYTES) + 1;
    const isIpv4 = query.readUInt16BE(typeAt) === 1;
    if (isIpv4) asked.push(name);
    await held.get(name);
    const answer = answers.get(name);
    if (answer === 'silent') return;
    const code = answer === undefined ? 3 : answer === 'fail' ? 2 : 0;
    const ip = isIpv4 && code === 0 ? answer.split('.').map(Number) : null;
    const header = [query[0], query[1], 0x85, 0x80 | code, 0, 1, 0, ip ? 1 : 0, 0, 0, 0, 0];
    const record = ip ? [0xc0, HEADER_BYTES, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...ip] : [];
    const question = query.subarray(HEADER_BYTES, typeAt + 4);
    socket.send(Buffer.from([...header, ...question, ...record]), port, address);
  });
  await once(socket.bind(53, '127.0.0.1').unref(), 'listening');
  return {
    set(more: Record<string, Answer>) {
      for (const [name, answer] of Object.entries(more)) answers.set(name, answer);
    },
    queries: (name: string) => asked.filter((one) => one === name).length,
    /** Delays the answers for a name until the returned function is called. */
    hold(name: string) {
      let release = () => {};
      held.set(
        name,
        new Promise((resolve) => {
          release = resolve;
        }),
      );
      return release;
    },
  };
}
