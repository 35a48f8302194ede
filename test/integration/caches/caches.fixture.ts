import { jest } from '@jest/globals';
import KeyvRedis from '@keyv/redis';
import { Keyv } from 'keyv';
import { redis } from '../../../lib/backends/redis/index.js';
import { lockChannels, Locker, type LockerOptions } from '../../../lib/core/index.js';
import { systemClock } from '../../../lib/core/time/clock.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { subscribeTo } from '../../support/subscribe-to.js';
import { SPEC_TIMEOUTS } from '../../support/timing/spec-timeouts.js';

/** A real Redis server that holds both the locks and the cache. Each Locker simulates one process. */
export class CachesFixture {
  server!: RedisServer;
  warnings: string[] = [];
  backgroundErrors: unknown[] = [];
  /** Added to the wall clock of every Locker, so that a test can age cached values without waiting. */
  elapsedMs = 0;
  #lockers: Locker[] = [];
  #stores: KeyvRedis<unknown>[] = [];

  /** Registers the Jest hooks. */
  constructor() {
    let unsubscribe: () => void;
    beforeAll(async () => {
      this.server = await startRedis();
    }, 120_000);
    afterAll(() => this.server.stop());
    beforeEach(() => {
      this.warnings = [];
      this.backgroundErrors = [];
      this.elapsedMs = 0;
      jest
        .spyOn(process, 'emitWarning')
        .mockImplementation((warning) => void this.warnings.push((warning as Error).message));
      unsubscribe = subscribeTo(lockChannels.trouble, ({ error }) => this.backgroundErrors.push(error));
    });
    afterEach(async () => {
      await this.closeLockers();
      await Promise.all(this.#stores.splice(0).map((store) => store.disconnect()));
      await this.server.administer((admin) => admin.flushall());
      unsubscribe();
      jest.restoreAllMocks();
    });
  }

  createLocker(backend = redis({ url: this.server.url }), options: LockerOptions = {}): Locker {
    const locker = new Locker(backend, {
      ...SPEC_TIMEOUTS,
      ...options,
      clock: { ...systemClock, wall: () => Date.now() + this.elapsedMs },
    });
    this.#lockers.push(locker);
    return locker;
  }

  /** Also waits for their background loads. */
  async closeLockers(): Promise<void> {
    await Promise.all(this.#lockers.splice(0).map((locker) => locker.close()));
  }

  createStore(url = this.server.adminUrl, options: { readonly throwOnErrors?: boolean } = {}): KeyvRedis<unknown> {
    const store = new KeyvRedis<unknown>(url, options);
    this.#stores.push(store);
    return store;
  }

  createKeyv(store = this.createStore()): Keyv {
    return new Keyv({ store, namespace: 'cache' });
  }
}
