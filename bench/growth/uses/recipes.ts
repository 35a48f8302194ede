import { once } from 'node:events';
import type { Lease, Locker } from 'nestjs-locked';
import { briefWork, createBarrier, noWork } from '../tools.js';
import { type Trial, use, type Use, type Uses } from '../trial.js';

const FRESH = { fresh: '10m' } as const;
const CLAIM = { owner: 'buyer', ttl: '10m' } as const;

function createCache() {
  const entries = new Map<string, unknown>();
  return {
    get: (key: string) => entries.get(key),
    set: (key: string, value: unknown) => entries.set(key, value),
    del: (key: string) => entries.delete(key),
  };
}

function withLocker(size: number, run: (trial: Trial, locker: Locker) => Promise<unknown>): Use {
  return use(size, (trial) => run(trial, trial.createLocker()));
}

function withClaims(size: number, run: (trial: Trial, locker: Locker) => Promise<unknown>): Use {
  return withLocker(size, async (trial, locker) => {
    for (const key of trial.keys) await locker.claim(key, CLAIM);
    await run(trial, locker);
  });
}

export const RECIPE_USES: Uses = {
  '`once()` on n keys': withLocker(100, (t, locker) => t.atOnce((key) => locker.once(key, noWork))),
  'n callers of `once()` on one key': withLocker(100, (t, locker) => t.atOnce(() => locker.once(t.key, briefWork))),
  'n leaders that start and step down': withLocker(100, (t, locker) => {
    const barrier = createBarrier(t.n + 1);
    const follow = ({ signal }: Lease) => Promise.all([once(signal, 'abort'), barrier()]);
    void barrier().then(() => locker.stepDown());
    return t.atOnce((key) => locker.lead(key, follow));
  }),
  '`leads()` for each of n leaders': withLocker(300, async (t, locker) => {
    const barrier = createBarrier(t.n + 1);
    const follow = ({ signal }: Lease) => Promise.all([once(signal, 'abort'), barrier()]);
    for (const key of t.keys) void locker.lead(key, follow);
    await barrier();

    const leadsAll = await t.measure(() => t.keys.every((key) => locker.leads(key)));
    if (!leadsAll) throw new Error('The process does not lead every key.');
  }),
  '`refresh()` of n keys': withLocker(100, (t, locker) => {
    const cache = createCache();
    return t.atOnce((key) => locker.refresh(cache, key, FRESH, () => key));
  }),
  'n callers of `refresh()` on one key': withLocker(300, (t, locker) => {
    const cache = createCache();
    return t.atOnce(() => locker.refresh(cache, t.key, FRESH, () => briefWork().then(() => 1)));
  }),
  '`invalidate()` of n keys': withLocker(200, async (t, locker) => {
    const cache = createCache();
    for (const key of t.keys) await locker.refresh(cache, key, FRESH, () => key);
    await t.atOnce((key) => locker.invalidate(cache, key));
  }),
  'n callers of `invalidate()` on one key': withLocker(200, (t, locker) => {
    const cache = createCache();
    return t.atOnce(() => locker.invalidate(cache, t.key));
  }),
  '`claim()` of n keys': withLocker(200, (t, locker) => t.atOnce((key) => locker.claim(key, CLAIM))),
  'n owners that claim one key': withLocker(200, (t, locker) =>
    t.atOnce((owner) => locker.claim(t.key, { ...CLAIM, owner })),
  ),
  '`getClaims()` of n keys': withClaims(400, (t, locker) => t.measure(() => locker.getClaims(t.keys))),
  '`releaseClaim()` of n keys': withClaims(200, (t, locker) =>
    t.atOnce((key) => locker.releaseClaim(key, CLAIM.owner)),
  ),
};
