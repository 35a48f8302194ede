import { jest } from '@jest/globals';
import { defer, type Observable, of } from 'rxjs';
import {
  currentLeases,
  Locked,
  type LockedOptions,
  Locker,
  type LockerOptions,
  LockService,
  memory,
} from 'nestjs-locked';
import { bindLocks, FakeClock } from 'nestjs-locked/testing';

export const KEY = 'order:1';

type Body = () => Observable<unknown> | Promise<Observable<unknown>>;

/** Returns the fencing tokens of the current call, which tell its leases from all others. */
export const readTokens = (): string =>
  currentLeases()
    .leases.map(({ token }) => token)
    .join();

/** A method body whose Observable emits whether it runs under the leases of the method. */
export function compareLeases(): Observable<boolean> {
  const tokens = readTokens();
  return defer(() => of(readTokens() === tokens));
}

let methodCount = 0;

/** One Locker on a fake clock, and locked methods for it. */
export class Shop {
  readonly clock = new FakeClock();
  readonly backend = memory({ clock: this.clock });
  readonly #acquire = jest.spyOn(this.backend, 'acquire');
  readonly log: string[] = [];
  readonly locker: Locker;
  readonly locks: LockService;

  constructor(options: LockerOptions = {}) {
    const logger = { warn: (message: string) => void this.log.push(message) };
    this.locker = new Locker(this.backend, { clock: this.clock, heartbeat: false, logger, ...options });
    this.locks = new LockService(new Map([['default', this.locker]]));
  }

  /** Returns one locked method in two forms. It has a name of its own, because each method is warned about once. */
  define(body: Body, options: LockedOptions<'throw'> = {}, keys: string | readonly string[] = KEY) {
    const name = `Orders.pay${++methodCount}`;
    type Undeclared = Promise<Observable<unknown>>;
    class Orders {
      @Locked(keys, { ...options, method: name })
      async pay(): Promise<Observable<unknown>> {
        return await body();
      }

      @Locked(keys, { ...options, method: name })
      payUndeclared(): Undeclared {
        return Promise.resolve(body());
      }
    }
    const orders = bindLocks(new Orders(), this.locks);
    return { name, pay: () => orders.pay(), payUndeclared: () => orders.payUndeclared() };
  }

  async isFree(key = KEY): Promise<boolean> {
    const lease = await this.locks.tryAcquire(key);
    await lease?.release();
    return lease !== undefined;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.setTimer(resolve, ms));
  }

  /** Deletes the key in the backend, as an eviction does. Only a renewal or the release reveals that. */
  async evict(): Promise<void> {
    const [request] = this.#acquire.mock.lastCall ?? [];
    if (!request) throw new Error('The key is not held.');
    await this.backend.abandon(request.key, request.owner);
  }
}
