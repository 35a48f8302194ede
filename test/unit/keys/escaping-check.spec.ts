import { memory } from '../../../lib/backends/memory/index.js';
import { detached, every, formatKey, Locker } from '../../../lib/core/index.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Fixture } from '../../support/core/fixture.js';
import { prepareSettings, runWithSettings } from '../../../lib/core/prepared-calls.js';

type Lock = (locker: Locker, key: string) => unknown;

const work = (): string => 'ran';
const cache = { get: () => Promise.resolve(undefined), set: () => Promise.resolve() };
const WAYS = {
  using: (locker, key) => locker.using(key, work),
  several: (locker, key) => locker.using(['a', key], work),
  run: (locker, key) => runWithSettings(locker, key, prepareSettings(locker), work),
  acquire: async (locker, key) => await (await locker.acquire(key)).release(),
  tryAcquire: async (locker, key) => await (await locker.tryAcquire([key]))?.release(),
  once: (locker, key) => locker.once(key, work),
  job: (locker, key) => locker.job(key, every(3_600_000)),
  lead: (locker, key) => locker.lead(key, { signal: AbortSignal.abort() }, work),
  claim: (locker, key) => locker.claim(key, { owner: 'tab 1', ttl: '1m' }),
  refresh: (locker, key) => locker.refresh(cache, key, { fresh: '1s' }, work),
} satisfies Record<string, Lock>;

let formatCount = 0;

/** Returns both spellings of a key with a new prefix, because a template causes only one warning in a process. */
function createKeys(separator = ':') {
  const prefix = `t${formatCount++}:`;
  const getLiterals = (ids: string[]): string[] => [prefix, ...ids.slice(1).map(() => separator), ''];
  return {
    escaped: (...ids: string[]) => formatKey(Object.assign(getLiterals(ids), { raw: [] }), ...ids),
    plain: (...ids: string[]) => prefix + ids.join(separator),
  };
}

describe('the check for escaped and unescaped keys', () => {
  const warnings = captureWarnings();
  const ONE_WARNING = [expect.stringContaining('NESTJS_LOCKED_KEY This process has locked both')];
  let locker: Locker;
  const lock = async (...calls: (string | string[])[]): Promise<void> => {
    for (const keys of calls) await runWithSettings(locker, keys, prepareSettings(locker), work);
  };

  beforeEach(() => {
    ({ locker } = new Fixture({ strict: true }));
  });

  describe.each([
    ['escaped', 'plain'],
    ['plain', 'escaped'],
  ] as const)('with the %s key first', (first, second) => {
    it.each(Object.entries<Lock>(WAYS))('warns once in %s', async (_, call) => {
      const keys = createKeys();
      await call(locker, keys[first]('19:30'));
      expect(warnings).toEqual([]);
      await call(locker, keys[second]('19:30'));
      expect(warnings).toEqual(ONE_WARNING);
      for (const spelling of [first, second]) await call(locker, keys[spelling]('19:30'));
      expect(warnings).toEqual([expect.stringContaining(`"${keys.escaped('19:30')}" and "${keys.plain('19:30')}"`)]);
    });

    it.each([':', '%', '{', '}', '-', '/', '.', ']', 'x', 'é', '😀'])('warns about %s in a value', async (char) => {
      const keys = createKeys('%{}'.includes(char) ? ':' : char);
      for (const spelling of [first, second]) await lock(keys[spelling](`a${char}b`, 'c'));
      expect(warnings).toEqual(ONE_WARNING);
    });

    it('compares a lock with once(), and two Lockers of one backend', async () => {
      const [keys, backend] = [createKeys(), memory()];
      const [a, b] = [new Locker(backend), new Locker(backend)];
      await WAYS.once(a, keys[first]('19:30'));
      await WAYS.using(b, keys[second]('19:30'));
      await Promise.all([a.close(), b.close()]);
      expect(warnings).toEqual(ONE_WARNING);
    });

    it('accepts calls that lock both spellings, until each has been locked alone', async () => {
      const keys = createKeys();
      const [a, b] = [keys[first]('19:30'), keys[second]('19:30')];
      await lock([a, b], a, [b, a], a);
      await locker.using([a, b], () => lock(a, b, [b, 'other']));
      expect(warnings).toEqual([]);
      await lock(b);
      expect(warnings).toEqual(ONE_WARNING);
    });

    it('accepts a nested call, which holds both spellings, until its key is locked alone', async () => {
      const keys = createKeys();
      await locker.using(keys[first]('19:30'), () => lock(keys[second]('19:30')));
      expect(warnings).toEqual([]);
      await lock(keys[second]('19:30'));
      expect(warnings).toEqual(ONE_WARNING);
    });

    it('does not count the keys of the caller for a detached call', async () => {
      const keys = createKeys();
      await locker.using(keys[first]('19:30'), () => detached(() => lock(keys[second]('19:30'))));
      expect(warnings).toEqual(ONE_WARNING);
    });

    it('compares keys only within a namespace', async () => {
      const keys = createKeys();
      for (const namespace of ['a', 'b']) await locker.using(keys[first]('19:30'), { namespace }, work);
      await locker.using(keys[second]('19:30'), { namespace: 'c' }, work);
      expect(warnings).toEqual([]);
      await locker.using(keys[second]('19:30'), { namespace: 'a' }, work);
      expect(warnings).toEqual(ONE_WARNING);
    });

    it('does not compare leases, claims, cache entries and other backends', async () => {
      const keys = createKeys();
      await lock(keys[first]('19:30'));
      await WAYS.claim(locker, keys[second]('19:30'));
      await WAYS.refresh(locker, keys[second]('19:30'));
      await WAYS.using(new Fixture().locker, keys[second]('19:30'));
      expect(warnings).toEqual([]);
    });

    it.each([
      [999, 1],
      [1_000, 0],
    ])('after %i other keys of that spelling, gives %i warnings', async (count, expected) => {
      const keys = createKeys();
      const others = Array.from({ length: count }, (_, index) => keys[first](`${index}:00`));
      await lock(keys[first]('19:30'), others, keys[second]('19:30'));
      expect(warnings).toHaveLength(expected);
    });
  });

  it('does not forget an escaped key because of keys that need no escaping', async () => {
    const keys = createKeys();
    const others = Array.from({ length: 1_500 }, (_, index) => keys.escaped(String(index)));
    await lock(keys.escaped('19:30'), others, keys.plain('19:30'));
    expect(warnings).toEqual(ONE_WARNING);
  });

  it('accepts both spellings of more keys than it remembers', async () => {
    const keys = createKeys();
    const ids = Array.from({ length: 1_100 }, (_, index) => `${index}:00`);
    const escaped = ids.map((id) => keys.escaped(id));
    await lock([...ids.map((id) => keys.plain(id)), ...escaped], escaped);
    expect(warnings).toEqual([]);
  });

  it('accepts an ID that looks like the escaped form of another', async () => {
    const { escaped } = createKeys();
    await lock(escaped('a:b'), escaped('a%3Ab'), escaped('a:b'));
    expect(warnings).toEqual([]);
  });

  it('accepts a key of another template that looks like an unescaped one', async () => {
    await lock(formatKey`order:${7}:items`, formatKey`order:${'7:items'}`, formatKey`order:${7}:items`);
    expect(warnings).toEqual([]);
  });

  it('accepts plain keys with percent signs, if no template builds them', async () => {
    await lock('url:a%3Ab', 'url:a:b', 'url:%', 'url:%FF', 'url:a%3Ab');
    expect(warnings).toEqual([]);
  });

  it('leaves invalid keys to the call', async () => {
    for (const keys of [7, [null], undefined])
      await expect(locker.using(keys as never, work)).rejects.toMatchObject({ name: 'LockKeyError' });
  });
});
