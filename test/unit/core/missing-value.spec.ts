import type { Locker } from '../../../lib/core/index.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Fixture } from '../../support/core/fixture.js';

describe('a manual key that was built from a missing value', () => {
  const warnings = captureWarnings();
  const work = (): string => 'ran';
  const cache = { get: () => Promise.resolve(undefined), set: () => Promise.resolve() };

  it.each<[string, (locker: Locker, key: string) => Promise<unknown>]>([
    ['once', (locker, key) => locker.once(key, work)],
    ['using', (locker, key) => locker.using(key, work)],
    ['several', (locker, key) => locker.using(['a', key], work)],
    ['acquire', async (locker, key) => await (await locker.acquire(key)).release()],
    ['tryAcquire', async (locker, key) => await (await locker.tryAcquire(key))?.release()],
    ['refresh', (locker, key) => locker.refresh(cache, key, { fresh: '1s' }, work)],
    ['claim', (locker, key) => locker.claim(key, { owner: 'tab 1', ttl: '1m' })],
    ['lead', (locker, key) => locker.lead(key, { signal: AbortSignal.abort() }, work)],
  ])('causes one warning in %s, and the call continues', async (name, call) => {
    const { locker } = new Fixture();
    for (const id of [1, 2]) await call(locker, `${name}:undefined:${id}`);
    expect(warnings).toEqual([
      expect.stringContaining(`NESTJS_LOCKED_KEY The lock key "${name}:undefined:1" contains`),
    ]);
  });

  it.each(['a:null', 'b:NaN', 'c-undefined', 'd/undefined/1', 'e_undefined', 'f:[object Promise]', 'g:Invalid Date'])(
    'causes a warning for %s',
    async (key) => {
      await new Fixture().locker.using(key, work);
      expect(warnings).toHaveLength(1);
    },
  );

  it.each(['file:/dev/null', 'name:Null', 'id:xNaN1', 'note:nullable', 'ip:fe80::'])(
    'does not apply to %s',
    async (key) => {
      await new Fixture().locker.using(key, work);
      expect(warnings).toEqual([]);
    },
  );
});
