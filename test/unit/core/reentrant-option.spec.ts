import { detached, LockOptionsError, LockTimeoutError, type UsingOptions } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { failure, Fixture, NO_LEAKS, watch } from '../../support/core/fixture.js';

describe('the option `reentrant`', () => {
  it.each([
    ['on the call', {}, { reentrant: false }],
    ['as a default', { reentrant: false }, {}],
  ])('with `false` %s, makes a nested call wait for its own lease', async (_, defaults, options) => {
    const fixture = new Fixture(defaults);
    const { locker } = fixture;
    allowWarnings(/does not cover a Promise/);
    const [outerToken, nested] = await locker.using('k', async ({ token }) => {
      const call = locker.using('k', options, (lease) => lease.token);
      const seen = watch(call);
      await fixture.settle();
      expect(seen.state).toBe('pending');
      return [token, call] as const;
    });
    expect(await nested).toBeGreaterThan(outerToken);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it.each([[['k']], [['a', 'k']]])('says that a call on %j timed out waiting for its own context', async (keys) => {
    const { locker, clock } = new Fixture();
    await locker.using('k', async () => {
      const call = () => failure(locker.using(keys, { reentrant: false, wait: 100 }, () => 'ran'));
      const errors = Promise.all([call(), detached(call)]);
      await clock.advance(1_000);
      const [nested, separate] = (await errors) as [Error, Error];
      expect(nested).toBeInstanceOf(LockTimeoutError);
      expect(nested.message).toMatch(/its own async context.*`reentrant: true`/);
      expect(separate.message).not.toMatch(/its own async context/);
    });
  });

  it('with `true`, overrides a default of `false`', async () => {
    const { locker } = new Fixture({ reentrant: false });
    await locker.using('k', async (outer) => {
      expect(await locker.using('k', { reentrant: true }, ({ token }) => token)).toBe(outer.token);
    });
  });

  it('must be a boolean', () => {
    expect(() => new Fixture({ reentrant: 'no' as never })).toThrow(LockOptionsError);
  });
});

describe('a nested call with `permits`', () => {
  const nest = (outer: UsingOptions, inner: UsingOptions): Promise<unknown> => {
    const { locker } = new Fixture();
    const using = (options: UsingOptions, work: () => unknown) => locker.using('k', options as object, work);
    return using(outer, () => using({ mode: 'shared' }, () => using(inner, () => 'ran')));
  };

  it.each<UsingOptions>([{ mode: 'shared' }, { permits: 3 }])(
    'is refused under %j, which allows more',
    async (outer) => {
      await expect(nest(outer, { permits: 2 })).rejects.toMatchObject({
        code: 'LOCK_USAGE',
        message: expect.stringContaining('could not keep its limit'),
      });
    },
  );

  it.each<UsingOptions>([{}, { permits: 1 }, { permits: 2 }])(
    'joins under %j, which keeps its limit',
    async (outer) => {
      expect(await nest(outer, { permits: 2 })).toBe('ran');
    },
  );
});
