import { once } from 'node:events';
import { Injectable } from '@nestjs/common';
import { Leader, type Lease, Locked, LockService } from 'nestjs-locked';
import { LockPrometheusModule } from 'nestjs-locked/prom-client';
import { Registry } from 'prom-client';
import { briefWork, defineMethods, noWork, waitUntil } from '../tools.js';
import { use, type Uses } from '../trial.js';

function defineLeader(key: string) {
  @Injectable()
  class Feed {
    @Leader(key)
    async follow({ signal }: Lease): Promise<void> {
      if (!signal.aborted) await once(signal, 'abort');
    }
  }

  return Feed;
}

const defineLocked = (keys: readonly string[]) => defineMethods(keys, (key) => [Locked(key)]);

export const APPLICATION_USES: Uses = {
  'the definition of n locked methods': use(200, (t) => t.measure(() => defineLocked(t.keys))),
  'the startup with n locked methods': use(200, (t) => {
    const providers = [defineLocked(t.keys)];
    return t.measure(() => t.startApplication({ providers }));
  }),
  'the startup with n locked providers': use(100, (t) => {
    const providers = t.keys.map((key) => defineLocked([key]));
    return t.measure(() => t.startApplication({ providers }));
  }),
  'the startup with metrics for n methods': use(100, (t) => {
    const providers = [defineLocked(t.keys)];
    const imports = [LockPrometheusModule.forRoot({ registry: new Registry() })];
    return t.measure(() => t.startApplication({ imports, providers }));
  }),
  'the startup and shutdown with n `@Leader` methods': use(50, (t) => {
    const providers = t.keys.map(defineLeader);
    return t.measure(async () => {
      const app = await t.startApplication({ providers });
      await waitUntil(() => t.keys.every((key) => app.get(LockService).leads(key)));
      await app.close();
    });
  }),
  'the shutdown with n holders and n waiters': use(200, async (t) => {
    const app = await t.startApplication({});
    const locks = app.get(LockService);
    await t.measure(() => {
      const calls = t.keys.flatMap((key) => [locks.using(key, briefWork), locks.using(key, noWork)]);
      return Promise.all([app.close(), Promise.allSettled(calls)]);
    });
  }),
  '`close()` with n leases': use(300, async (t) => {
    const locker = t.createLocker();
    await Promise.all(t.keys.map((key) => locker.acquire(key)));
    await t.measure(() => locker.close({ drain: 0 }));
  }),
};
