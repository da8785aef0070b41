/**
 * A server's right to replace some files. It needs their lock. If it did not have that since it read them, they must also
 * be unchanged: another server may have stored data there, and then ended.
 */
import { orElse } from '../runtime/probes.js';
import type { Disk, DiskLock } from './disk.js';

/** Where the files are according to the current settings. */
export interface ClaimedFiles {
  readonly directory: string;
  /** The name of their lock. */
  readonly name: string;
  paths(): string[];
  /** Whether the server may replace the files that another one has left in this state. */
  isSuperseded?(state: string): boolean;
}

const OBSTACLES = {
  used: 'another server uses it',
  changed: 'another server has written it since this one read it',
};

export class FilesTaken extends Error {
  readonly code = 'ERR_VALKEY_LOCKED';
  readonly obstacle: keyof typeof OBSTACLES;

  constructor(obstacle: keyof typeof OBSTACLES) {
    super(OBSTACLES[obstacle]);
    this.obstacle = obstacle;
  }
}

type ClaimingDisk = Pick<Disk, 'lock' | 'stat'>;

const placeOf = ({ directory, name }: ClaimedFiles): string => `${directory}\0${name}`;

export class FileClaim {
  private readonly disk: ClaimingDisk;
  private readonly files: () => ClaimedFiles;
  private held: { readonly place: string; readonly lock: DiskLock } | null = null;
  /** The state of the files that this server knows, while it does not hold their lock. */
  private known: { readonly place: string; readonly state: string } | null = null;

  constructor(disk: ClaimingDisk, files: () => ClaimedFiles) {
    this.disk = disk;
    this.files = files;
  }

  get isHeld(): boolean {
    return this.held?.place === placeOf(this.files());
  }

  /** Changes whenever the files do. @throws {Error} The system's. */
  get state(): string {
    return this.stateOf(this.files());
  }

  /** Call it before the files are read. */
  noteRead(): void {
    if (this.isHeld) return;
    const files = this.files();
    this.known = orElse(null, () => ({ place: placeOf(files), state: this.stateOf(files) }));
  }

  /** Whether this server has the data of the files. It then remembers that, as if it had read them. */
  noteIfKnown(): boolean {
    if (this.isHeld) return true;
    const files = this.files();
    const [place, state] = [placeOf(files), this.stateOf(files)];
    if (this.known?.place === place && this.known.state === state) return true;
    if (!files.isSuperseded?.(state)) return false;
    this.known = { place, state };
    return true;
  }

  /** For a server that continues with the data of another. */
  inherit({ known }: FileClaim): void {
    this.known = known;
  }

  /**
   * Claims the files, or renews their lock. It gives up those of earlier settings.
   *
   * @throws {FilesTaken | Error} The latter is the system's.
   */
  take(): void {
    const files = this.files();
    const place = placeOf(files);
    if (this.held?.place === place && this.held.lock.renew()) return;
    // The new settings may be another path to the same files.
    this.held?.lock.release();
    this.held = null;
    const lock = this.disk.lock(files.directory, files.name);
    if (lock === null) {
      if (this.known?.place !== place) this.known = { place, state: '' };
      throw new FilesTaken('used');
    }
    try {
      if (this.hasChanged(files)) throw new FilesTaken('changed');
    } catch (error) {
      lock.release();
      throw error;
    }
    this.held = { place, lock };
    this.known = null;
  }

  release(): void {
    const { held, isHeld } = this;
    this.held = null;
    if (isHeld) this.noteRead();
    held?.lock.release();
  }

  private hasChanged(files: ClaimedFiles): boolean {
    if (this.known?.place !== placeOf(files)) return false;
    const state = this.stateOf(files);
    return state !== '' && state !== this.known.state && !files.isSuperseded?.(state);
  }

  /** Empty if there are no files. */
  private stateOf(files: ClaimedFiles): string {
    const all = files.paths().flatMap((path) => this.disk.stat(path) ?? []);
    return all.map(({ id, modifiedAtMs, size }) => `${id} ${modifiedAtMs} ${size}`).join();
  }
}
