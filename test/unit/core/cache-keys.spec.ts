import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { Fixture } from '../../support/core/fixture.js';

describe("a cache key with a client's text", () => {
  const warnings = captureWarnings();
  const FRESH = { fresh: '1h' } as const;
  let cache: FakeCache;
  let fixture: Fixture;

  beforeEach(() => {
    fixture = new Fixture({ namespace: 'shop' });
    cache = new FakeCache(fixture.clock);
  });

  const loadTwice = async (key: string, { locker } = fixture) => [
    await locker.refresh(cache, key, FRESH, () => 'first'),
    await locker.refresh(cache, key, FRESH, () => 'second'),
  ];

  /** Each cause is reported once per process. */
  const UNCACHED: [name: string, key: string, warning?: RegExp][] = [
    ['a URL of 560 bytes', `page:/search?q=${'x'.repeat(550)}`, /longer than 512 bytes/],
    ['a key that is too long only with its namespace and suffix', 'x'.repeat(500)],
    ['a key that is too long only in UTF-8', '語'.repeat(200)],
    ['a line break', 'search:a\nb', /control characters/],
    ['half a surrogate pair', 'search:\ud83d', /surrogate/],
    ['`undefined` in a slug', 'post:cannot-read-properties-of-undefined', /contains `undefined`/],
    ['`undefined` at the end of a word', 'userundefined'],
    ['`[object Object]` in a search', 'search:why [object Object]', /contains .*`\[object Object\]`/],
  ];

  for (const [name, key, warning] of UNCACHED) {
    it(`is loaded without the cache, and can be invalidated: ${name}`, async () => {
      await cache.set(key, 'from other code');
      expect(await loadTwice(key)).toEqual(['first', 'second']);
      expect([cache.written, fixture.backend.count('acquire')]).toEqual([[key], 0]);
      expect(warnings).toEqual(warning ? [expect.stringMatching(warning)] : []);
      expect(warnings.join()).toMatch(/^(?:NESTJS_LOCKED_CACHE .{1,500})?$/);

      await fixture.locker.invalidate(cache, key);
      expect(await cache.get(key)).toBeUndefined();
    });
  }

  it('is cached at the greatest length', async () => {
    expect(await loadTwice('x'.repeat(499))).toEqual(['first', 'first']);
  });

  it('is cached with `undefined` if strict allows that, and any process can invalidate it', async () => {
    const allowing = new Fixture({ strict: { allow: ['key-record-missing-value'] } });
    expect(await loadTwice('post:is-undefined', allowing)).toEqual(['first', 'first']);
    await fixture.locker.invalidate(cache, 'post:is-undefined');
    expect(await loadTwice('post:is-undefined', allowing)).toEqual(['first', 'first']);
    expect(cache.written).toHaveLength(2);
  });

  it.each([
    ['`undefined`', 'user:undefined:posts'],
    ['`NaN`, beside a slug', 'is-undefined:NaN'],
    ['a placeholder, beside a slug', 'is-undefined:<id>'],
    ['`undefined`, in a long key', `undefined:${'x'.repeat(600)}`],
    ['empty, and the only one', ''],
    ['no string', undefined as never],
  ])('is still refused if a whole part is %s', async (_name, key) => {
    await expect(loadTwice(key)).rejects.toMatchObject({ code: 'LOCK_KEY' });
    await expect(fixture.locker.invalidate(cache, key)).rejects.toMatchObject({ code: 'LOCK_KEY' });
  });
});
