import { formatKey, type Locker, LockKeyError } from '../../../lib/core/index.js';
import { every } from '../../../lib/core/recipes/jobs/schedule/schedule.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { failure, Fixture } from '../../support/core/fixture.js';

describe('a manual key that was built from a missing value', () => {
  const warnings = captureWarnings();
  const work = (): string => 'ran';

  it.each<[string, (locker: Locker, key: string) => Promise<unknown>]>([
    ['using', (locker, key) => locker.using(key, work)],
    ['several', (locker, key) => locker.using(['a', key], work)],
    ['acquire', async (locker, key) => await (await locker.acquire(key)).release()],
    ['tryAcquire', async (locker, key) => await (await locker.tryAcquire(key))?.release()],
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

describe('the key of a record that was built from a missing value', () => {
  const warnings = captureWarnings();
  const work = (): string => 'ran';
  const cache = new FakeCache(new Fixture().clock);
  const claim = { owner: 'tab 1', ttl: '1m' } as const;

  describe.each<[string, (locker: Locker, key: string) => Promise<unknown>]>([
    ['once', (locker, key) => locker.once(key, work)],
    ['refresh', (locker, key) => locker.refresh(cache, key, { fresh: '1s' }, work)],
    ['invalidate', (locker, key) => locker.invalidate(cache, key)],
    ['claim', (locker, key) => locker.claim(key, claim)],
    ['job', (locker, key) => Promise.resolve().then(() => locker.job(key, every(1_000)))],
  ])('in %s', (name, call) => {
    // A cache loads such a value each time instead, which `cache-keys.spec.ts` tests.
    const insideParts = ['refresh', 'invalidate'].includes(name) ? [] : ['a-undefined-7', 'userundefined'];

    it.each(['a:undefined', ...insideParts, 'a:[object Object]', 'a:[object Promise]'])(
      'is refused: %s',
      async (key) => {
        const error = await failure(call(new Fixture({ namespace: 'shop' }).locker, key));
        expect(error).toBeInstanceOf(LockKeyError);
        expect(error).toMatchObject({ key: `shop:${key}`, message: expect.not.stringContaining(key) });
        expect(String(error)).toContain("allow: ['key-record-missing-value']");
      },
    );

    it.each([
      ['user:NaN', '`NaN`'],
      ['NaN:profile', '`NaN`'],
      ['NaN', '`NaN`'],
      ['report:Invalid Date:7', '`Invalid Date`'],
      ['user:<id>', 'formatKey'],
      ['user:<dto.id>:profile', 'formatKey'],
      ['user:${id}', 'formatKey'],
    ])('is refused if a whole part is missing: %s', async (key, advice) => {
      const error = await failure(call(new Fixture({ namespace: 'shop' }).locker, key));
      expect(error).toBeInstanceOf(LockKeyError);
      expect(error).toMatchObject({ key: `shop:${key}`, message: expect.stringContaining(advice) });
      expect(String(error)).toContain("allow: ['key-record-missing-value']");
    });

    it.each(['mail:<a@b.example>', 'user:NaNcy', 'user:nan', 'user:', 'label:Invalid Dates'])(
      'accepts %s',
      async (key) => {
        await call(new Fixture().locker, key);
        expect(warnings).toEqual([]);
      },
    );

    it('causes only a warning for such text inside a part, which can be a real value', async () => {
      await call(new Fixture().locker, `token-${name}:x7-NaN-q2`);
      await call(new Fixture().locker, `search-${name}:List<String>`);
      expect(warnings).toEqual([
        expect.stringContaining('contains `NaN`'),
        expect.stringContaining('looks like a template'),
      ]);
    });

    it('is refused even after formatKey has built the same text', async () => {
      const key = formatKey`search:${'undefined'}`;
      await expect(call(new Fixture().locker, key)).rejects.toThrow(LockKeyError);
    });

    it('causes one warning if strict allows it', async () => {
      const { locker } = new Fixture({ strict: { allow: ['key-record-missing-value'] } });
      for (const id of [1, 2]) await call(locker, `${name}:undefined:${id}`);
      expect(warnings).toEqual([expect.stringContaining(`The key "${name}:undefined:1" contains`)]);
    });

    it('causes only a warning for null, which can be a real value', async () => {
      await call(new Fixture().locker, `children-${name}:null`);
      expect(warnings).toEqual([expect.stringContaining('contains `null`')]);
    });
  });

  it('can still be used to read and release an existing claim', async () => {
    const fixture = new Fixture();
    await fixture.createLocker({ strict: false }).claim('cart:undefined', claim);
    expect(await fixture.locker.getClaim('cart:undefined')).toMatchObject({ owner: claim.owner });
    expect(await fixture.locker.releaseClaim('cart:undefined', claim.owner)).toBe(true);
  });
});
