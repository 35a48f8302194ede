import { type FactoryProvider, Inject, Injectable, Logger, type OnApplicationBootstrap } from '@nestjs/common';
import { LocksStorage } from '@nestjs/locks';
import { isOutage, LockOptionsError, LockShutdownError, LockUsageError } from '../../core/contract/errors.js';
import type { Locker } from '../../core/locker.js';
import { getLocker, LockService, describeReplacement } from '../service/lock.service.js';
import { type Acquired, MarkLocks } from './mark-locks.js';
import { prepareSettings } from '../../core/prepared-calls.js';

/** The part of `LocksStorage` from `@nestjs/locks` that {@link LockedStore} uses. */
export interface SourceRegistry {
  /** Makes `@nestjs/locks` keep its locks in `source`. */
  registerSource(source: object): unknown;
}

/**
 * A store for `@nestjs/locks`, NestJS's own lock module, that keeps its locks in the backend of LockModule. Add it to
 * the `providers` of the module that imports `LocksModule`. It has only been tested against a stand-in for that
 * package.
 *
 * @throws LockOptionsError at startup, if the backend does not support marks, which are needed to store these locks
 */
@Injectable()
export class LockedStore implements OnApplicationBootstrap {
  // Not `#private`, because tracing packages wrap providers in a Proxy, which does not forward private fields.
  private readonly locker: Locker;
  private readonly locks: MarkLocks;

  constructor(@Inject(LocksStorage) storage: SourceRegistry, locks: LockService) {
    this.locker = requireLocker(locks);
    this.locks = createMarkLocks(this.locker);
    storage.registerSource(this);
  }

  /** Returns a provider that uses a named backend of LockModule: `providers: [LockedStore.on('ledger')]`. */
  static on(store: string): FactoryProvider<LockedStore> {
    return {
      provide: LockedStore,
      useFactory: (storage: SourceRegistry, locks: LockService) => new LockedStore(storage, locks.on(store)),
      inject: [LocksStorage, LockService],
    };
  }

  /** Warns if the backend cannot store these locks, for example because its marks table is missing. */
  async onApplicationBootstrap(): Promise<void> {
    try {
      await this.locks.check();
    } catch (error) {
      // LockModule has already warned if the backend is unavailable.
      if (isOutage(error)) return;
      const problem = error instanceof Error ? error.message : String(error);
      new Logger('nestjs-locked').warn(
        `LockedStore cannot store locks in the backend '${this.locker.name}'. ${problem}`,
      );
    }
  }

  /**
   * Acquires the lock for `ttl` ms if it is free. Does not wait, and is not reentrant. If it throws during an outage, a
   * lock that the backend had already granted is released when the backend recovers.
   */
  async acquire(key: string, owner: string, ttl: number): Promise<Acquired> {
    this.assertOpen();
    return await this.locks.acquire(key, owner, ttl);
  }

  /** Makes the lock expire `ttl` ms from now. Returns `false` if `owner` no longer holds it. */
  async renew(key: string, owner: string, ttl: number): Promise<boolean> {
    this.assertOpen();
    return await this.locks.renew(key, owner, ttl);
  }

  /** Releases the lock. Returns `false` if `owner` no longer held it. */
  async release(key: string, owner: string): Promise<boolean> {
    this.assertOpen();
    return await this.locks.release(key, owner);
  }

  /** After shutdown, a request would make the backend reopen its connections, and nothing would close them again. */
  private assertOpen(): void {
    const { backend, isClosed } = this.locker;
    if (isClosed && backend.ownsConnections) throw new LockShutdownError({ backend: backend.name });
  }
}

function requireLocker(locks: LockService): Locker {
  const locker = getLocker(locks, locks.name, 'LockedStore');
  if (locker) return locker;
  throw new LockUsageError(`LockedStore needs LockService, which was replaced by ${describeReplacement(locks)}`);
}

function createMarkLocks(locker: Locker): MarkLocks {
  const { marks, backend } = locker;
  const { name } = backend;
  if (marks) return new MarkLocks(marks, prepareSettings(locker).namespace, () => locker.isClosed);
  throw new LockOptionsError(
    'backend',
    `is ${name}, which cannot store the locks of @nestjs/locks. Add another backend to \`backends\`, such as ` +
      "PostgreSQL or a single Redis server, and select it with `LockedStore.on('name')`.",
    { backend: name },
  );
}
