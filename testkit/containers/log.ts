/** The log of a container: the messages of its server, one on each line. */

import { PassThrough, type Readable } from 'node:stream';
import type { StartupPlan } from '../../in-process/plan.js';
import { readable } from '../../runtime/thrown.js';

const LEVELS = ['debug', 'verbose', 'notice', 'warning', 'nothing'];
const MAX_LINES = 10_000;

export class ContainerLog {
  private readonly lines: string[] = [];
  /** Null while the container is stopped. */
  private followers: PassThrough[] | null = [];

  readonly open: NonNullable<StartupPlan['openLog']> = (config) => {
    const at = (level: string) => (message: string) => {
      if (LEVELS.indexOf(level) < LEVELS.indexOf(config.values.loglevel)) return;
      const line = `${readable(message)}\n`;
      if (this.lines.push(line) > MAX_LINES) this.lines.shift();
      for (const follower of this.followers ?? []) if (follower.writable) follower.write(line);
    };
    return {
      debug: at('debug'),
      verbose: at('verbose'),
      notice: at('notice'),
      warning: at('warning'),
    };
  };

  get text(): string {
    return this.lines.join('');
  }

  /** The last lines, and all later ones until the container stops. */
  follow(count = MAX_LINES): Readable {
    const stream = new PassThrough({ encoding: 'utf8' });
    for (const line of this.lines.slice(Math.max(0, this.lines.length - count))) stream.write(line);
    if (this.followers === null) stream.end();
    else this.followers.push(stream);
    return stream;
  }

  /** For a restart, which ends the streams that follow the log. */
  begin(): void {
    this.end();
    this.followers = [];
  }

  end(): void {
    for (const follower of this.followers ?? []) follower.end();
    this.followers = null;
  }
}
