import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { Locker } from '../../../lib/core/index.js';
import type { Claim } from '../../../lib/core/recipes/claims/claim.js';
import { parseFencingToken } from '../../../lib/fencing/index.js';
import { MarkLocks } from '../../../lib/nest/nestjs-locks/mark-locks.js';
import { FakeClock, provideFakeLocks } from '../../../lib/testing/index.js';
import { delayReply, delayRequest, type Fault, type Operation } from '../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../support/core/fixture.js';

// test/faults/claims has the rules that every backend must follow.

const ANN = { owner: 'ann', ttl: '1m' } as const;
const DAY_MS = 24 * 60 * 60 * 1000;

let clock: FakeClock;
let backend: MemoryBackend;
let locker: Locker;

beforeEach(() => {
  clock = new FakeClock();
  backend = new MemoryBackend(clock);
  locker = new Locker(backend, { namespace: 'shop', clock });
});
afterEach(async () => {
  jest.restoreAllMocks();
  await locker.close({ drain: 0 });
});

async function take(key = 'doc', from: Pick<Locker, 'claim'> = locker): Promise<Claim> {
  const result = await from.claim(key, ANN);
  if (!result.claimed) throw new Error(`${result.owner} has the claim.`);
  return result.claim;
}

describe('a claim', () => {
  it("expires by the backend's clock, and its owner then gets a new token", async () => {
    await locker.close();
    locker = new Locker(backend, { clock: new FakeClock() });
    clock.jumpWall(-DAY_MS);
    const claim = await take();
    expect(claim.expiresAt.getTime()).toBe(clock.wall() + 60_000);
    clock.block(59_999);
    expect(await locker.getClaim('doc')).toEqual(claim);
    clock.block(1);
    expect(await locker.getClaim('doc')).toBeUndefined();
    expect((await take()).token).toBeGreaterThan(claim.token);
  });

  it('belongs to a namespace, and can be read by its full key', async () => {
    for (const key of ['doc', 'k'.repeat(507)]) {
      const { storeKey } = await take(key);
      expect(storeKey).toMatch(/^shop:[\w-]{3,43}#claim$/);
      expect(await locker.getClaim(key, { namespace: 'blog' })).toBeUndefined();
      expect(await locker.getClaims([`shop:${key}`], { namespace: null })).toMatchObject([{ storeKey }]);
      expect(await locker.claim(key, { ...ANN, owner: 'bob', namespace: 'blog' })).toMatchObject({ claimed: true });
      expect(await locker.releaseClaim(key, 'bob', { namespace: 'blog' })).toBe(true);
    }
  });

  it('serialises to a fencing token', async () => {
    const { locks } = provideFakeLocks();
    const claim = await take('doc', locks);
    const fence = { storeKey: 'doc#claim', backend: 'fake', token: claim.token };
    expect(parseFencingToken(JSON.stringify(claim))).toEqual(fence);
  });

  it('works with fake locks', async () => {
    const { locks } = provideFakeLocks();
    const claim = await take('doc', locks);
    expect(await locks.claim('doc', { ...ANN, owner: 'bob' })).toMatchObject({ claimed: false, owner: 'ann' });
    expect([await locks.getClaim('doc'), ...(await locks.getClaims(['doc']))]).toEqual([claim, claim]);
    expect(await locks.claim('doc', { ...ANN, ifToken: claim.token + 1n })).toMatchObject({ claimed: false });
    expect(await locks.releaseClaim('doc', 'ann', { ifToken: claim.token })).toBe(true);
  });

  it('is not renewed with `ifToken` after it has expired', async () => {
    const { token } = await take();
    clock.block(60_000);
    expect(await locker.claim('doc', { ...ANN, ifToken: token })).toEqual({ claimed: false });
    expect(await locker.claim('never claimed', { ...ANN, ifToken: 0n })).toEqual({ claimed: false });
    expect(await locker.getClaim('doc')).toBeUndefined();
  });

  it.each([false, true])(
    'stays ended if it expires and is released while a renewal is in flight (release with `ifToken`: %s)',
    async (isConditional) => {
      const { token: ifToken } = await take();
      const replace = backend.marks.replace.bind(backend.marks);
      let wasHeld: boolean | undefined;
      jest.spyOn(backend.marks, 'replace').mockImplementationOnce(async (...change) => {
        clock.block(60_000);
        wasHeld = await locker.releaseClaim('doc', 'ann', isConditional ? { ifToken } : {});
        return await replace(...change);
      });
      const renewal = await locker.claim('doc', { ...ANN, ttl: '1h', ifToken });
      expect([wasHeld, renewal, await locker.getClaim('doc')]).toEqual([false, { claimed: false }, undefined]);
    },
  );

  it('has an owner in the type of a refusal, unless the call has `ifToken`', async () => {
    await take();
    const plain = await locker.claim('doc', { ...ANN, owner: 'bob' });
    const conditional = await locker.claim('doc', { ...ANN, ifToken: '1' });
    // @ts-expect-error -- the key may be free
    const owners: string[] = [plain.claimed ? '' : plain.owner, conditional.claimed ? '' : conditional.owner];
    const owner: string = plain.claimed ? '' : plain.owner;
    expect([owner, ...owners]).toEqual(['ann', 'ann', 'ann']);
  });

  it('is read together with up to 15 others', async () => {
    const read = jest.spyOn(backend.marks, 'read');
    const claims = locker.getClaims(Array.from({ length: 40 }, (_, i) => `doc:${i}`));
    expect(read).toHaveBeenCalledTimes(16);
    expect(await claims).toEqual(Array(40).fill(undefined));
  });
});

describe('the stored record', () => {
  it('has the documented format, and lasts a day longer than the claim', async () => {
    const replace = jest.spyOn(backend.marks, 'replace');
    await take();
    const text = new RegExp(`^${clock.wall() * 1000} ${clock.wall() + 60_000} [\\da-f-]{36} YW5u$`);
    expect(replace.mock.calls).toEqual([['shop:doc#claim', undefined, expect.stringMatching(text), 60_000 + DAY_MS]]);
  });

  it('of @nestjs/locks keeps its format', async () => {
    const replace = jest.spyOn(backend.marks, 'replace');
    const owner = 'crS7pYmKq1efCoAdZwuu5dOAPGRoKib7_zRdsxHHOFE';
    const stored = `7 ${clock.wall() + 0.5} 0b0e7f6e-5a51-4d0c-9d55-0c8f4c1f7a10 ${owner}`;
    await backend.marks.replace('shop:@nestjs/locks:doc', undefined, stored);
    expect(await new MarkLocks(backend.marks, 'shop').renew('doc', 'ann', 1_000)).toBe(true);
    expect(replace.mock.lastCall?.[2]).toMatch(new RegExp(`^7 ${clock.wall() + 1_000} [\\da-f-]{36} ${owner}$`));
  });

  it.each(['{"settled":"2026"}', '1 2 nonce', 'x 2 nonce YW5u'])('is not overwritten if it is %s', async (text) => {
    await backend.marks.replace('shop:doc#claim', undefined, text);
    await expect(locker.claim('doc', { ...ANN, force: true })).rejects.toThrow(/invalid, or comes from a newer/);
    expect((await backend.marks.read('shop:doc#claim')).text).toBe(text);
  });
});

describe('errors', () => {
  it.each([undefined, 7, '', 'é'.repeat(129), 'a\nb', '\u001B[31m', '\uD800'])(
    'rejects the owner %j',
    async (owner) => {
      const error = { code: 'LOCK_KEY', status: 400, message: expect.stringMatching(/^The owner of a claim must/) };
      await expect(locker.claim('doc', { ...ANN, owner: owner as never })).rejects.toMatchObject(error);
      await expect(locker.releaseClaim('doc', owner as never)).rejects.toMatchObject(error);
    },
  );

  it.each([
    [{ ttl: undefined }, /`ttl` must be a number/],
    [{ ttl: 60 }, /For seconds, write '60s'/],
    [{ ttl: '366d' }, /`ttl` must be between/],
    [{ force: 'off' }, /`force` must be true or false/],
    [{ wait: '1s' }, /`wait` is unknown/],
  ])('rejects the options %j', async (options, message) => {
    await expect(locker.claim('doc', { ...ANN, ...options } as never)).rejects.toThrow(message);
  });

  it.each([undefined, null, 7, '', ' 7', '-7', '0x7', '7\n', ['7'], -7n, '9'.repeat(41)])(
    'rejects the `ifToken` %p',
    async (ifToken) => {
      const claim = await take();
      const error = { code: 'LOCK_KEY', status: 400, message: expect.stringMatching(/^`ifToken` must/) };
      const condition = { ifToken: ifToken as never };
      await expect(locker.claim('doc', { ...ANN, ttl: '1h', ...condition })).rejects.toMatchObject(error);
      await expect(locker.releaseClaim('doc', 'ann', condition)).rejects.toMatchObject(error);
      expect(await locker.getClaim('doc')).toEqual(claim);
    },
  );

  it('rejects a token in place of the options of a release', async () => {
    const { token } = await take();
    await expect(locker.releaseClaim('doc', 'ann', token as never)).rejects.toThrow(/must be an object/);
    await expect(locker.releaseClaim('doc', 'ann', { token } as never)).rejects.toThrow(/Valid options: ifToken/);
  });

  it('fails all waiting calls after two timeouts if the backend hangs, and recovers', async () => {
    const hang = () => new Promise<never>(() => undefined);
    const spies = [jest.spyOn(backend.marks, 'read'), jest.spyOn(backend, 'inspect')];
    for (const spy of spies) spy.mockImplementation(hang);
    const keys = Array.from({ length: 500 }, (_, i) => `doc:${i}`);
    const codes: unknown[] = [];
    for (const call of keys.flatMap((key) => [locker.claim(key, ANN), locker.getClaims([key])]))
      call.catch((error: unknown) => codes.push((error as { code: string }).code));
    await clock.advance(4_000);
    expect(codes).toEqual(Array(1_000).fill('LOCK_BACKEND'));
    for (const spy of spies) spy.mockRestore();
    await clock.advance(2_000);
    expect(await locker.getClaims(['doc'])).toEqual([undefined]);
    await take();
  });

  it('rejects invalid keys', async () => {
    await expect(locker.claim('', ANN)).rejects.toMatchObject({ code: 'LOCK_KEY' });
    await expect(locker.getClaims(['doc', 7 as never])).rejects.toMatchObject({ code: 'LOCK_KEY' });
    await expect(locker.getClaims('doc' as never)).rejects.toThrow(/needs an array/);
  });

  it('fails instead of guessing if every write conflicts', async () => {
    await take();
    jest.spyOn(backend.marks, 'replace').mockResolvedValue(false);
    const error = { code: 'LOCK_BACKEND', transient: true };
    await expect(locker.claim('doc', ANN)).rejects.toMatchObject(error);
    await expect(locker.releaseClaim('doc', 'ann')).rejects.toMatchObject(error);
  });

  it('names a backend without marks', async () => {
    Object.assign(backend, { marks: undefined });
    await expect(locker.claim('doc', ANN)).rejects.toThrow(/does not support marks\. Claims/);
  });

  it('fails after close(), which does not release claims', async () => {
    const claim = await take();
    await locker.close();
    await expect(locker.claim('doc', ANN)).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
    locker = new Locker(backend, { namespace: 'shop', clock });
    expect(await locker.getClaim('doc')).toEqual(claim);
  });
});

describe('close()', () => {
  it('waits for a release that is running, and for those that its caller starts next', async () => {
    const keys = ['a', 'b', 'c'];
    for (const key of keys) await take(key);
    const closed = locker;
    const releaseAll = async () => {
      for (const key of keys) await closed.releaseClaim(key, 'ann');
    };
    const read = backend.marks.read.bind(backend.marks);
    jest.spyOn(backend.marks, 'read').mockImplementation((key) => setImmediate().then(() => read(key)));
    await Promise.all([releaseAll(), closed.close()]);
    locker = new Locker(backend, { namespace: 'shop', clock });
    expect(await locker.getClaims(keys)).toEqual([undefined, undefined, undefined]);
  });

  it.each(['inside', 'after'])('waits for a release that starts %s a lock that is held at shutdown', async (when) => {
    await take();
    const closed = locker;
    const read = backend.marks.read.bind(backend.marks);
    jest.spyOn(backend.marks, 'read').mockImplementation((key) => setImmediate().then(() => read(key)));
    let closing: Promise<void> | undefined;
    let release: Promise<boolean> | undefined;
    await closed.using('save', async () => {
      closing = closed.close();
      await setImmediate();
      if (when === 'inside') release = closed.releaseClaim('doc', 'ann');
    });
    expect(await (release ?? closed.releaseClaim('doc', 'ann'))).toBe(true);
    await closing;
  });

  it('waits for a release no longer than `drain`', async () => {
    await take();
    const reply = await backend.marks.read('shop:doc#claim');
    let respond!: () => void;
    jest.spyOn(backend.marks, 'read').mockReturnValue(new Promise((resolve) => (respond = () => resolve(reply))));
    const release = locker.releaseClaim('doc', 'ann');
    await Promise.all([locker.close({ drain: 500 }), clock.advance(500)]);
    respond();
    await expect(release).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
  });
});

describe('a claim and a lease', () => {
  let warnings: unknown[];
  const WARNING = expect.stringContaining('"shop:doc" is used for both a claim and a lock');

  beforeEach(() => {
    warnings = [];
    jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push((warning as Error).message));
  });

  it.each([
    ['using()', () => locker.using(['a', 'doc'], ({ leases }) => leases[1]?.storeKey)],
    ['acquire()', () => locker.acquire('doc').then((lease) => lease.release().then(() => lease.storeKey))],
  ])('on one key have separate fences, and %s warns once', async (_, lock) => {
    const claim = await take();
    expect([claim.storeKey, await lock(), await lock()]).toEqual(['shop:doc#claim', 'shop:doc', 'shop:doc']);
    expect(warnings).toEqual([WARNING]);
  });

  it('on one key cause a warning if another process holds the lease', async () => {
    const other = new Locker(backend, { namespace: 'shop', clock });
    await other.using('doc', () => take());
    await other.close();
    expect(warnings).toEqual([WARNING]);
  });

  it('on different keys cause no warning', async () => {
    await take();
    await locker.using('doc:save', () => take());
    await locker.using('doc', { namespace: 'blog' }, () => take());
    expect(warnings).toEqual([]);
  });

  it('are compared for the 1,000 most recent claim keys only', async () => {
    await locker.getClaims(['doc', 'old', 'doc', ...Array.from({ length: 999 }, (_, i) => String(i))]);
    for (const key of ['old', 'doc']) await locker.using(key, () => undefined);
    expect(warnings).toEqual([WARNING]);
  });
});

describe('a claim whose requests take longer than its `ttl`', () => {
  async function claimWith(operation: Operation, fault: Fault) {
    const fixture = new Fixture();
    fixture.backend.next[operation] = [fault];
    const call = watch(fixture.locker.claim('doc', { owner: 'ann', ttl: '1s' }));
    await fixture.settle();
    await fixture.clock.advance(1_500);
    await fixture.settle();
    return call;
  }

  it.each(['readMark', 'replaceMark', 'inspect'] as const)('fails if it expires during %s', async (operation) => {
    const { error } = await claimWith(operation, delayReply(1_500));
    expect(error).toMatchObject({ code: 'LOCK_BACKEND', transient: true });
    expect(String(error)).toContain('`ttl`');
  });

  it('succeeds if the time passed before the backend read its clock', async () => {
    expect((await claimWith('readMark', delayRequest(1_500))).value).toMatchObject({ claimed: true });
  });
});
