/** The entry point `valkey-ts/testcontainers`, which api/testcontainers.d.ts declares. */
import type { Clock, ManualClock } from '../../runtime/clock.js';
import { ContainerBuilder } from './builder.js';
import { StartedContainer } from './started.js';

export class StartedRedisContainer<C extends Clock = Clock> extends StartedContainer<C> {}

export class StartedValkeyContainer<C extends Clock = Clock> extends StartedContainer<C> {
  getUsername(): string {
    return this.instance.definition.username;
  }
}

export class RedisContainer<C extends Clock = Clock> extends ContainerBuilder {
  constructor(image = 'redis:7.2') {
    super(image);
  }

  withClock(clock: 'manual'): RedisContainer<ManualClock>;
  withClock(clock: 'system' | 'timers' | Clock): RedisContainer;
  withClock(clock: 'manual' | 'system' | 'timers' | Clock): RedisContainer {
    return this.set('clock', clock);
  }

  async start(): Promise<StartedRedisContainer<C>> {
    return new StartedRedisContainer(await this.startInstance());
  }
}

export class ValkeyContainer<C extends Clock = Clock> extends ContainerBuilder {
  constructor(image = 'valkey/valkey:8.0') {
    super(image);
    this.definition.product = 'valkey';
  }

  withUsername(username: string): this {
    return this.set('username', username);
  }

  withClock(clock: 'manual'): ValkeyContainer<ManualClock>;
  withClock(clock: 'system' | 'timers' | Clock): ValkeyContainer;
  withClock(clock: 'manual' | 'system' | 'timers' | Clock): ValkeyContainer {
    return this.set('clock', clock);
  }

  async start(): Promise<StartedValkeyContainer<C>> {
    return new StartedValkeyContainer(await this.startInstance());
  }
}
