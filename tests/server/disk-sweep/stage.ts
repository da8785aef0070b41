/** One run's files, servers and ledger, and the steps of which operations consist. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { WatchedFileSystem } from '../../helpers/file-system.js';
import type { Machine } from '../../simulation/machine.js';
import { ask, Scene } from '../data-safety/scene.js';
import { type Expected, Ledger, mistakeIn } from './ledger.js';
import { Program, type Subject } from './subjects.js';

/** Where an operation stores its numbers. */
export interface Store {
  /** Requests that add a number. */
  add(number: number, all: readonly unknown[]): string[];
  read(subject: Subject): Promise<unknown[]>;
  /** Whether a reply promises that the number is on disk. An error may then leave it in memory. */
  readonly savesEach?: boolean;
  /** Whether the subject chooses the values, which must stay the same once they are promised. */
  readonly isFixed?: boolean;
}

export interface Operation {
  /** The lines of valkey.conf. */
  readonly config?: string;
  readonly args?: readonly string[];
  /** For the startups that only read the result. */
  readonly readerArgs?: readonly string[];
  /** Default: the standalone server. */
  readonly subject?: (root: string) => Subject;
  readonly store?: Store;
  /** Whether it begins with a startup. */
  readonly isStartup?: boolean;
  /** Whether `prepare` leaves files that a power cut may damage before the server has promised anything. */
  readonly hasUnsyncedFiles?: boolean;
  readonly keptText?: readonly [path: string, text: string];
  /** Runs while the disk works. By default it starts the server, and writes. */
  prepare?(stage: Stage): Promise<unknown>;
  /** Resolves to whether it was reported to have succeeded. It is repeated when the disk works again. */
  act(stage: Stage): Promise<boolean>;
}

const LIST: Store = {
  add: (number) => [`rpush ledger ${number}`],
  read: async (subject) => (await subject.ask('lrange ledger 0 -1')).map(Number),
};

const STEP_MS = 50;
const BUSY = /(bgsave_in_progress|rewrite_in_progress):1/;

export class Stage {
  readonly files = new WatchedFileSystem();
  readonly scene: Scene;
  readonly subject: Subject;
  readonly ledger = new Ledger();
  readonly findings: string[] = [];
  /** The server that gets the writes, if the subject is a replica. */
  primary: Machine | null = null;
  /** What the last startup has said, if it failed. */
  startupError: string | null = null;
  /** Called after each promise. */
  onPromise = () => {};
  private readonly operation: Operation;
  private readonly store: Store;
  private numbers = 0;
  private closeScene: () => Promise<void>;

  constructor(operation: Operation) {
    const { files } = this;
    this.operation = operation;
    this.store = operation.store ?? LIST;
    this.scene = new Scene({
      teardown: (close) => {
        this.closeScene = close;
      },
    });
    this.scene.exited = (machine, code) => {
      machine.exitCode = code;
      files.kill();
      machine.kill();
    };
    this.subject = operation.subject?.(files.root) ?? new Program(this.scene, files.root);
    if (this.subject instanceof Program) {
      files.later = (task) => this.scene.timeline.after(0.5, task);
      files.onKill = () => this.subject.kill();
    }
    const config = operation.config?.replaceAll('ROOT', files.root) ?? '';
    this.put('etc/valkey.conf', `dir ${files.root}/data\nrepl-diskless-sync-delay 0\n${config}\n`);
    mkdirSync(join(files.root, 'data'));
    files.syncAll();
  }

  get isUp(): boolean {
    return !this.files.isDead && this.subject.isUp;
  }

  /** Writes or extends a file, as a user would. */
  put(name: string, bytes: string | Uint8Array, flag = 'w'): void {
    const path = join(this.files.root, name);
    this.files.unwatched(() => {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, bytes, { flag });
    });
  }

  async kill(): Promise<void> {
    this.files.kill();
    await this.subject.end();
  }

  /** Ends the process if it runs, and starts the next one. Resolves to whether that serves. */
  async launch(args = this.operation.args ?? []): Promise<boolean> {
    await this.kill();
    this.files.isDead = false;
    this.startupError = await this.subject.launch(args).then(
      () => null,
      (error) => (error.name === 'AssertionError' ? Promise.reject(error) : `${error.message}`),
    );
    return this.isUp;
  }

  /** As `launch`, and compares the data with the ledger. */
  async restart(args?: readonly string[], promised = this.ledger.promised): Promise<boolean> {
    if (!(await this.launch(args))) return false;
    if (this.primary !== null) return true;
    const found = await this.read();
    if (found === null) return false;
    const mistake = this.mistakeIn(found, { ...this.ledger.expected, promised });
    if (mistake !== null) this.findings.push(`after a restart, ${mistake}`);
    this.ledger.continueFrom(found);
    return true;
  }

  mistakeIn(found: readonly unknown[], expected: Expected): string | null {
    return this.store.isFixed && expected.promised === 0 ? null : mistakeIn(found, expected);
  }

  /** Null if the server has ended meanwhile. */
  read(): Promise<unknown[] | null> {
    return this.store
      .read(this.subject)
      .catch((error) => (this.isUp ? Promise.reject(error) : null));
  }

  /** Resolves to the reply, or to null if the server has ended. */
  async ask(line: string): Promise<unknown> {
    const reply = this.isUp ? await this.subject.ask(line) : null;
    return this.isUp ? reply : null;
  }

  /** Stores the next number. Resolves to whether that was acknowledged. */
  async write(): Promise<boolean> {
    const { ledger, primary, store } = this;
    if (!this.isUp) return false;
    const number = ++this.numbers;
    const { aof, context } = this.subject.engine;
    const isAppended = aof.state === 'on' && primary === null;
    const isPromise = isAppended && context.config.values.appendfsync === 'always';
    const doubtful = ledger.doubtful.push(number) - 1;
    let reply: unknown;
    for (const line of store.add(number, [...ledger.accepted, number]))
      reply = await (primary === null ? this.ask(line) : ask(primary, line));
    if (/^MISCONF/.test(`${reply}`) && !store.savesEach) ledger.doubtful.splice(doubtful, 1);
    if (reply !== 'OK' && typeof reply !== 'number') return false;
    ledger.accepted.push(number);
    if (isAppended) ledger.appended = ledger.accepted.length;
    if (store.savesEach || isPromise) this.promise();
    return true;
  }

  promise(): true {
    this.ledger.promiseAll();
    this.onPromise();
    return true;
  }

  /** Stores a number, and asks WAITAOF about it. Resolves to whether it is confirmed. */
  async writeDurably(): Promise<boolean> {
    if (!(await this.write())) return false;
    const { aof } = this.subject.engine ?? {};
    if (this.ledger.promised === this.ledger.accepted.length) return true;
    if (!this.isUp || (this.primary === null && aof.state === 'off')) return false;
    // WAITAOF is about the writes of its own connection.
    const server = this.primary ?? this.subject;
    const counts = this.primary === null ? [1, 0] : [0, 1];
    let reply: unknown;
    void server.send(['incr', 'other'], ['waitaof', ...counts, 2500]).then((value) => {
      reply = value;
    });
    const isWritten = typeof (await ask(server, 'incr other')) === 'number';
    await this.scene.until(() => reply !== undefined || !this.isUp, 20);
    return this.isUp && isWritten && `${reply}` === `${counts}` && this.promise();
  }

  /** Waits for the end of a save or rewrite. Resolves to INFO persistence. */
  async idle(): Promise<string> {
    let info = '';
    await this.scene.until(async () => {
      info = `${await this.ask('info persistence')}`;
      if (BUSY.test(info) && !(this.subject instanceof Program)) await this.subject.advance(1);
      return !BUSY.test(info);
    });
    return info;
  }

  /** Lets up to `ms` pass. Resolves to whether the condition has come true, and the server still runs. */
  async within(ms: number, holds: () => unknown): Promise<boolean> {
    for (let leftMs = ms; this.isUp && !(await holds()); leftMs -= STEP_MS) {
      if (leftMs <= 0) return false;
      await this.subject.advance(STEP_MS);
    }
    return this.isUp;
  }

  async close(): Promise<void> {
    await this.kill();
    this.findings.push(...this.scene.faults.splice(0));
    await this.closeScene();
    this.files.close();
  }
}
