import { randomUUID } from 'node:crypto';
import { type LockBackend, LockBackendError, Locker } from '../../../lib/core/index.js';
import type { Claim } from '../../../lib/core/recipes/claims/claim.js';
import { EDGE_CASE_KEYS } from '../../../lib/testing/conformance/edge-case-keys.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { describeHeartbeatRaces } from './heartbeat-races.js';
import { interceptMarks } from './intercept-marks.js';

allowWarnings(/^NESTJS_LOCKED_KEY .* a value is probably missing/);

const ttl = '10m';

type Replace = (apply: () => Promise<boolean>) => Promise<boolean>;

/** The rules for claims. `open` returns a new client of one backend. */
export function describeClaimRules(open: () => Promise<LockBackend>): void {
  let first: Locker;
  let second: Locker;
  let key: string;
  /** The fault for the next write of `first`. */
  let nextWrite: Replace | undefined;

  beforeAll(async () => {
    const faulty = interceptMarks(await open(), (marks) => ({
      replace(...change) {
        const fault = nextWrite;
        nextWrite = undefined;
        const apply = () => marks.replace(...change);
        return fault ? fault(apply) : apply();
      },
    }));
    [first, second] = [new Locker(faulty, { heartbeat: false }), new Locker(await open())];
  }, 120_000);
  afterAll(() => Promise.all([first.close(), second.close()]));
  beforeEach(() => (key = randomUUID()));
  afterEach(() => expect(nextWrite).toBeUndefined());

  async function take(
    locker: Locker,
    owner: string,
    options: { force?: true; ttl?: '1s' | '1h' } = {},
  ): Promise<Claim> {
    const result = await locker.claim(key, { owner, ttl, ...options });
    if (!result.claimed) throw new Error(`${owner} was refused, because ${result.owner} has the claim.`);
    return result.claim;
  }

  it('takes a free claim, and tells other owners who has it and until when', async () => {
    expect(await first.getClaim(key)).toBeUndefined();
    const claim = await take(first, 'ann');
    expect(await second.getClaim(key)).toEqual(claim);
    const refusal = { claimed: false, owner: 'ann', expiresAt: claim.expiresAt };
    expect(await second.claim(key, { owner: 'bob', ttl })).toEqual(refusal);
  });

  it.each([{}, { force: true } as const])('renews from any process and keeps the token, with %j', async (options) => {
    const claim = await take(first, 'ann');
    const renewed = await take(second, 'ann', { ttl: '1h', ...options });
    expect(renewed.token).toBe(claim.token);
    expect(renewed.expiresAt.getTime() - claim.expiresAt.getTime()).toBeGreaterThanOrEqual(50 * 60_000);
  });

  it('releases from any process, once', async () => {
    await take(first, 'ann');
    expect([await second.releaseClaim(key, 'ann'), await first.releaseClaim(key, 'ann')]).toEqual([true, false]);
    expect(await first.getClaim(key)).toBeUndefined();
  });

  it('issues a larger token after an expiry, a release and a takeover', async () => {
    const claims = [await take(first, 'ann', { ttl: '1s' })];
    await pollUntil('the claim expires', async () => (await second.getClaim(key)) === undefined);
    expect(await first.releaseClaim(key, 'ann')).toBe(false);
    claims.push(await take(second, 'bob'));
    await second.releaseClaim(key, 'bob');
    claims.push(await take(first, 'bob'), await take(second, 'ann', { force: true }));
    const tokens = claims.map(({ token }) => token);
    expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => Number(a - b)));
  });

  it('ignores a late renewal or release by the former owner', async () => {
    await take(first, 'ann');
    const claim = await take(second, 'bob', { force: true });
    expect(await first.claim(key, { owner: 'ann', ttl })).toMatchObject({ claimed: false, owner: 'bob' });
    expect(await first.releaseClaim(key, 'ann')).toBe(false);
    expect(await first.getClaim(key)).toEqual(claim);
  });

  it('gives a free claim to exactly one of several concurrent owners', async () => {
    const calls = [first, second, first, second].map((locker, i) => locker.claim(key, { owner: String(i), ttl }));
    expect((await Promise.all(calls)).filter(({ claimed }) => claimed)).toHaveLength(1);
  });

  it('gives one token to concurrent calls of the same owner', async () => {
    const claims = await Promise.all([first, second, first, second].map((locker) => take(locker, 'ann')));
    expect(new Set(claims.map(({ token }) => token)).size).toBe(1);
  });

  it('stores unusual keys and owners unchanged, and reads many claims in order', async () => {
    const owners = ['é'.repeat(128), `'; DROP TABLE x; -- "\\ %20`, ' ', '\uFEFF\u202E💩'];
    allowWarnings(/looks like a template/);
    const missingValues = ['undefined', 'NaN', '<id>', '${id}'];
    const allowedKeys = EDGE_CASE_KEYS.filter((item) => !missingValues.includes(item));
    const keys = [...allowedKeys, `${'k'.repeat(511)}a`, `${'k'.repeat(511)}b`];
    const expected = keys.map((item, i) => ({ key: item, owner: owners[i % owners.length]! }));
    for (const item of expected) await first.claim(item.key, { owner: item.owner, ttl });
    expect(await second.getClaims([key, ...keys])).toMatchObject([undefined, ...expected]);
    for (const item of expected) expect(await second.releaseClaim(item.key, item.owner)).toBe(true);
  });

  describe('with `ifToken`', () => {
    it('renews and releases the claim with that token, as a bigint or a string', async () => {
      const { token } = await take(first, 'ann');
      for (const ifToken of [token, String(token)]) {
        const result = await second.claim(key, { owner: 'ann', ttl: '1h', ifToken });
        expect(result).toEqual({ claimed: true, claim: { ...(await first.getClaim(key)), token } });
      }
      expect(await second.releaseClaim(key, 'ann', { ifToken: String(token) })).toBe(true);
    });

    it('changes nothing if the token or the owner differs', async () => {
      const claim = await take(first, 'ann');
      const refusal = { claimed: false, owner: 'ann', expiresAt: claim.expiresAt };
      for (const [owner, ifToken, force] of [
        ['ann', claim.token - 1n, false],
        ['ann', claim.token + 1n, true],
        ['bob', claim.token, false],
        ['bob', claim.token - 1n, true],
      ] as const) {
        expect(await second.claim(key, { owner, ttl: '1h', ifToken, force })).toEqual(refusal);
        expect(await second.releaseClaim(key, owner, { ifToken })).toBe(false);
      }
      expect(await first.getClaim(key)).toEqual(claim);
    });

    it('takes over the claim that the caller has seen with `force`, but never a free one', async () => {
      const seen = await take(first, 'ann');
      const result = await second.claim(key, { owner: 'bob', ttl, force: true, ifToken: seen.token });
      const claim = (await first.getClaim(key))!;
      expect([result, claim.owner, claim.token > seen.token]).toEqual([{ claimed: true, claim }, 'bob', true]);
      await second.releaseClaim(key, 'bob');
      const late = await first.claim(key, { owner: 'ann', ttl, force: true, ifToken: claim.token });
      expect([late, await first.getClaim(key)]).toEqual([{ claimed: false }, undefined]);
    });
  });

  describe('a heartbeat', () => {
    describeHeartbeatRaces(open);
  });

  describe('with imitated faults', () => {
    /** Applies the next write, runs `meanwhile`, and sends the write again, as a backend does after a lost reply. */
    function repeatNextWrite(meanwhile?: () => Promise<unknown>): void {
      nextWrite = async (apply) => {
        await apply();
        await meanwhile?.();
        return await apply();
      };
    }

    /** Runs `call` with a write whose reply is lost. Returns a function that delivers that write again. */
    async function loseReply(call: () => Promise<unknown>): Promise<() => Promise<boolean>> {
      let duplicate!: () => Promise<boolean>;
      nextWrite = async (apply) => {
        await (duplicate = apply)();
        throw new Error('The connection was reset.');
      };
      await expect(call()).rejects.toThrow(LockBackendError);
      return duplicate;
    }

    it('treats a write that is sent twice as one operation', async () => {
      for (const [owner, options] of [['ann'], ['ann'], ['bob', { force: true }]] as const) {
        repeatNextWrite();
        expect(await take(first, owner, options)).toEqual(await second.getClaim(key));
      }
      repeatNextWrite();
      expect(await first.releaseClaim(key, 'bob')).toBe(true);
    });

    it('keeps the token when a caller repeats a call after a lost reply, and ignores late duplicates', async () => {
      const duplicates = [];
      for (const [owner, options] of [['ann'], ['ann'], ['bob', { force: true }]] as const) {
        duplicates.push(await loseReply(() => take(first, owner, options)));
        const stored = await second.getClaim(key);
        expect((await take(first, owner, options)).token).toBe(stored?.token);
      }
      duplicates.push(await loseReply(() => first.releaseClaim(key, 'bob')));
      expect(await first.releaseClaim(key, 'bob')).toBe(false);
      const claim = await take(second, 'bob');
      for (const duplicate of duplicates) await duplicate();
      expect(await second.getClaim(key)).toEqual(claim);
    });

    it.each(['ann', 'bob'])('does not undo a takeover by %s when it retries a forced claim', async (owner) => {
      await take(second, 'ann');
      let later: Claim | undefined;
      repeatNextWrite(async () => (later = await take(second, owner, { force: true })));
      const result = await first.claim(key, { owner: 'max', ttl, force: true });
      expect(result).toMatchObject({ claimed: false, owner });
      expect(await second.getClaim(key)).toEqual(later);
    });

    it('recognises its own takeover with `ifToken` after the new owner has renewed it', async () => {
      const { token } = await take(second, 'ann');
      repeatNextWrite(() => take(second, 'bob'));
      const result = await first.claim(key, { owner: 'bob', ttl, force: true, ifToken: token });
      expect(result).toEqual({ claimed: true, claim: await second.getClaim(key) });
    });

    it("does not renew the owner's next claim when it retries with `ifToken`", async () => {
      const { token } = await take(second, 'ann');
      let next: Claim | undefined;
      repeatNextWrite(() => second.releaseClaim(key, 'ann').then(async () => (next = await take(second, 'ann'))));
      expect(await first.claim(key, { owner: 'ann', ttl: '1h', ifToken: token })).toMatchObject({ claimed: false });
      expect(await second.getClaim(key)).toEqual(next);
    });

    it('gets its own `ttl` if a shorter renewal overtakes it', async () => {
      const { expiresAt } = await take(second, 'ann');
      nextWrite = (apply) => take(second, 'ann').then(apply);
      const renewed = await take(first, 'ann', { ttl: '1h' });
      expect(renewed.expiresAt.getTime() - expiresAt.getTime()).toBeGreaterThan(49 * 60_000);
      expect(await second.getClaim(key)).toEqual(renewed);
    });

    it('reports success to both of two concurrent releases if a new claim follows, as the guide says', async () => {
      await take(second, 'ann');
      nextWrite = async (apply) => {
        expect(await second.releaseClaim(key, 'ann')).toBe(true);
        await take(second, 'bob');
        return await apply();
      };
      expect(await first.releaseClaim(key, 'ann')).toBe(true);
      expect(await second.getClaim(key)).toMatchObject({ owner: 'bob' });
    });

    it('still takes over if the owner renews during the call', async () => {
      await take(second, 'ann');
      nextWrite = (apply) => take(second, 'ann').then(apply);
      expect(await take(first, 'bob', { force: true })).toEqual(await second.getClaim(key));
    });

    it.each([
      ['renewal', () => first.claim(key, { owner: 'ann', ttl })],
      ['release', () => first.releaseClaim(key, 'ann')],
    ])('does not disturb a takeover that overtakes a %s', async (_, call) => {
      await take(first, 'ann');
      let later: Claim | undefined;
      nextWrite = async (apply) => {
        later = await take(second, 'bob', { force: true });
        return await apply();
      };
      await call();
      expect(await second.getClaim(key)).toEqual(later);
    });

    it("does not end the owner's next claim when it retries a release", async () => {
      await take(first, 'ann');
      let next: Claim | undefined;
      repeatNextWrite(async () => (next = await take(second, 'ann')));
      expect(await first.releaseClaim(key, 'ann')).toBe(true);
      expect(await second.getClaim(key)).toEqual(next);
    });
  });
}
