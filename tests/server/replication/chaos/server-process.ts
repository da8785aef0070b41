/** A server as a process of its own, which can be killed and started again on the same files. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { endWithParent } from '../../../helpers/end-with-parent.js';
import { freePort } from '../../../helpers/ports.js';
import { programCommand } from '../../../helpers/program.js';
import { connect, type WireConnection } from '../../../helpers/wire.js';

/** The append-only file has each write before its reply. A killed process loses nothing of it, even without `fsync`. */
const SETTINGS = [
  ...['--appendonly', 'yes', '--appendfsync', 'no', '--auto-aof-rewrite-percentage', '0'],
  ...['--save', '', '--enable-debug-command', 'yes', '--repl-diskless-sync-delay', '0'],
  ...['--repl-backlog-size', '64kb', '--bind', '127.0.0.1'],
];

export class ServerProcess {
  readonly port: number;
  private readonly folder: string;
  private readonly command: readonly string[];
  private child: ChildProcess | null = null;
  private wire: WireConnection | null = null;

  private constructor(port: number, folder: string, command: readonly string[]) {
    this.port = port;
    this.folder = folder;
    this.command = command;
  }

  /** @param program - The path of Valkey; null for ours. */
  static async make(folder: string, program: string | null): Promise<ServerProcess> {
    mkdirSync(folder);
    return new ServerProcess(
      await freePort(),
      folder,
      program === null ? programCommand() : [program],
    );
  }

  /** Starts it with the data of its folder. @param primary - The server that it follows, if any. */
  async start(primary: ServerProcess | null): Promise<void> {
    const [first = '', ...words] = this.command;
    const own = ['--port', `${this.port}`, '--dir', this.folder];
    const follow = primary === null ? [] : ['--replicaof', `127.0.0.1 ${primary.port}`];
    const child = spawn(first, [...words, ...own, ...SETTINGS, ...follow], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    endWithParent(child);
    this.child = child;
    let log = '';
    await new Promise<void>((resolve, reject) => {
      child.stdout.setEncoding('utf8').on('data', (text: string) => {
        log = (log + text).slice(-5000);
        if (log.includes('Ready to accept connections')) resolve();
      });
      child.once('exit', () => reject(new Error(`The server at ${this.port} has ended:\n${log}`)));
    });
    this.wire = await connect(this.port);
  }

  async kill(): Promise<void> {
    const { child } = this;
    if (child === null) return;
    this.child = null;
    const end = once(child, 'exit');
    child.kill('SIGKILL');
    await end;
    this.wire?.close();
  }

  /** @returns The reply, as the server sent it. */
  async call(...words: readonly (string | number)[]): Promise<string> {
    if (this.wire === null) throw new Error(`The server at ${this.port} was never started`);
    return `${await this.wire.send(words.map(String))}`;
  }

  /** A field of INFO; empty if it is not there. */
  async info(section: string, name: string): Promise<string> {
    const text = await this.call('INFO', section);
    return new RegExp(`^${name}:(.*)\r$`, 'm').exec(text)?.[1] ?? '';
  }
}
