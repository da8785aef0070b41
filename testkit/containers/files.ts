/** The files that a suite gives a container. A path in the container never means the same path on this machine. */
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, posix, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { ContainerMount } from '../../api/testcontainers.js';
import { PrivateDisk } from '../../in-process/private-disk.js';
import { isWithin } from '../../project/images.js';
import { isBytes } from '../../runtime/checks.js';
import { type ContainerDefinition, unsupported } from './definition.js';

/** The directory of the images' volume. */
export const DATA_DIRECTORY = '/data';

/** The name of a volume. A directory of that name stands for it. */
const VOLUME = /^[a-z\d][\w.-]+$/i;
const COPY = { dereference: true, recursive: true };

export class ContainerFiles {
  /** Where relative paths start. The parameter `dir` changes it. */
  directory: string;
  /** Stands for the root of the container. */
  private readonly root = new PrivateDisk();
  private readonly mounts: readonly ContainerMount[];

  /** @throws {Error} When Docker would reject a path. */
  constructor({ mounts, persistence, tmpFs, workingDir }: ContainerDefinition) {
    // In testcontainers, `withPersistence` replaces the other mounts.
    const all = persistence === '' ? mounts : [{ source: persistence, target: DATA_DIRECTORY }];
    const targets = [...all.map(({ target }) => target), ...new Set(tmpFs)];
    const relative = [
      ...[workingDir, ...targets].filter((path) => !posix.isAbsolute(path)),
      ...all.flatMap(({ source }) => (isAbsolute(source) || VOLUME.test(source) ? [] : source)),
    ];
    if (relative.length > 0) throw new Error(`Docker needs an absolute path, not ${relative[0]}.`);
    const twice = targets.find((one, i) =>
      targets.slice(0, i).some((other) => posix.relative(one, other) === ''),
    );
    if (twice !== undefined) throw new Error(`The container has two mounts at ${twice}.`);
    this.directory = workingDir;
    this.mounts = all.toSorted((a, b) => b.target.length - a.target.length);
  }

  /** @throws {Error} When a source cannot be read, or a target is read-only. */
  async add(copies: ContainerDefinition['copies']): Promise<void> {
    for (const copy of copies) {
      const target = posix.resolve('/', copy.target);
      if (this.isReadOnly(target)) throw new Error(`Cannot copy to ${target}: it is read-only.`);
      const path = this.hostPath(target);
      this.makeParent(path);
      if ('source' in copy) cpSync(copy.source, path, COPY);
      else if (typeof copy.content === 'string' || isBytes(copy.content))
        writeFileSync(path, copy.content);
      else writeFileSync(path, await buffer(copy.content));
    }
  }

  /** Copies the mounts of single data files to the server's directory. @throws {Error} When they need to be written. */
  gather(names: readonly string[], aofDirectory: string | undefined): void {
    const outer = this.mountOf('.');
    for (const { source, target } of this.mounts.toReversed()) {
      const name = names.find((one) => isWithin(this.absolute(one), target));
      if (name === undefined) continue;
      if (outer !== undefined || name === aofDirectory)
        throw unsupported(`a separate mount at ${target}`, `Mount only ${this.directory}`);
      const path = resolve(this.root.path, `.${target}`);
      this.makeParent(path);
      cpSync(source, path, COPY);
    }
  }

  private makeParent(path: string): void {
    // This creates the root.
    this.root.stat(this.root.path);
    mkdirSync(dirname(path), { recursive: true });
  }

  /** The absolute path in the container. Under Windows, the configuration reader has added a drive. */
  absolute(path: string): string {
    return posix.resolve(this.directory, path.replace(/^[a-z]:/i, '').replaceAll('\\', '/'));
  }

  /** Whether a write to the path reaches a directory of the suite. */
  isShared(path: string): boolean {
    return this.mountOf(path) !== undefined && !this.isReadOnly(path);
  }

  isReadOnly(path: string): boolean {
    return this.mountOf(path)?.mode === 'ro';
  }

  has(path: string): boolean {
    return existsSync(this.hostPath(path));
  }

  /** Where the path is on this machine, whether it exists or not. */
  hostPath(path: string): string {
    const { source, target } = this.mountOf(path) ?? { source: this.root.path, target: '/' };
    return resolve(source, posix.relative(target, this.absolute(path)));
  }

  /** As `hostPath`. @throws {Error} When the suite has not provided the file. */
  find(path: string): string {
    if (this.has(path)) return this.hostPath(path);
    throw new Error(
      `The container has no ${this.absolute(path)}. Add it with withCopyFilesToContainer. withPersistence and withBindMounts replace other mounts.`,
    );
  }

  remove(): void {
    this.root.clear();
  }

  private mountOf(path: string): ContainerMount | undefined {
    return this.mounts.find(({ target }) => isWithin(target, this.absolute(path)));
  }
}
