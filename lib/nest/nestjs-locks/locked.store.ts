import { type FactoryProvider, Inject, Injectable } from '@nestjs/common';
import { LocksStorage } from '@nestjs/locks';
import { LockOptionsError, LockShutdownError, LockUsageError } from '../../core/contract/errors.js';
import type { Locker } from '../../core/locker.js';
import { getLocker, LockService, describeReplacement } from '../module/lock.service.js';
import { type Acquired, MarkLocks } from './mark-locks.js';

/** What is used of `LocksStorage`. */
export interface SourceRegistry {
  registerSource(source: object): unknown;
}

/**
 * A store for `@nestjs/locks`, NestJS's own lock module. It keeps the locks of that module in the store of LockModule. List it in the
 * `providers` of the module that imports `LocksModule`. It has only been tested against a stand-in for that package.
 *
 * @throws LockOptionsError at boot, when the store of LockModule cannot keep them
 */
@Injectable()
export class LockedStore {
  // Not `#`: tracing packages put a Proxy around providers, and a Proxy has no private fields.
  private readonly locker: Locker;
  private readonly locks: MarkLocks;

  constructor(@Inject(LocksStorage) storage: SourceRegistry, locks: LockService) {
    this.locker = ownLockerOf(locks);
    this.locks = locksOn(this.locker);
    storage.registerSource(this);
  }

  /** For `providers`, when LockModule has several stores: `LockedStore.on('ledger')` uses the one with this name. */
  static on(store: string): FactoryProvider<LockedStore> {
    return {
      provide: LockedStore,
      useFactory: (storage: SourceRegistry, locks: LockService) => new LockedStore(storage, locks.on(store)),
      inject: [LocksStorage, LockService],
    };
  }

  /** `ttl` is in ms, as everywhere here. */
  async acquire(key: string, owner: string, ttl: number): Promise<Acquired> {
    this.assertOpen();
    return await this.locks.acquire(key, owner, ttl);
  }

  async renew(key: string, owner: string, ttl: number): Promise<boolean> {
    this.assertOpen();
    return await this.locks.renew(key, owner, ttl);
  }

  async release(key: string, owner: string): Promise<boolean> {
    this.assertOpen();
    return await this.locks.release(key, owner);
  }

  /** A store that has closed its own connections would open them again, and nobody would close them. */
  private assertOpen(): void {
    const { backend, isClosed } = this.locker;
    if (isClosed && backend.ownsConnections) throw new LockShutdownError({ backend: backend.name });
  }
}

function ownLockerOf(locks: LockService): Locker {
  const locker = getLocker(locks, locks.name, 'LockedStore');
  if (locker) return locker;
  throw new LockUsageError(`LockedStore needs LockService, which was replaced by ${describeReplacement(locks)}`);
}

function locksOn(locker: Locker): MarkLocks {
  const { marks, backend } = locker;
  const { name } = backend;
  if (marks) return new MarkLocks(marks, locker.prepare().namespace);
  throw new LockOptionsError(
    'backend',
    `is ${name}, which cannot keep the locks of @nestjs/locks. Add another store to \`backends\`, for example ` +
      "PostgreSQL or a single Redis, and name it: `LockedStore.on('name')`.",
    { backend: name },
  );
}
