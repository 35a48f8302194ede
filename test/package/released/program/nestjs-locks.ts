// `LockedStore`, the store for `@nestjs/locks`. The specs have only an imitation of that package.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { LockService } from 'nestjs-locked';
import { LockedStore } from 'nestjs-locked/nestjs-locks';
import { MEMORY_URL, startApp } from './support.js';

export async function useLockedStore(): Promise<void> {
  const app = await startApp({ backend: MEMORY_URL });
  const sources: object[] = [];
  const store = new LockedStore({ registerSource: (source) => sources.push(source) }, app.get(LockService));
  equal(sources[0], store);

  const first = await store.acquire('report', 'a', 60_000);
  ok(first.acquired && first.fencingToken > 0);
  deepEqual(await store.acquire('report', 'b', 60_000), { acquired: false });
  deepEqual([await store.renew('report', 'a', 60_000), await store.release('report', 'a')], [true, true]);
  await app.close();
}
