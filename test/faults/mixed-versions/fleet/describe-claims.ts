import { rounds, timeoutForRounds } from '../../../support/rounds.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { DIRECTIONS, type Fleet } from './fleet.js';
import type { SerializedClaim, SerializedClaimResult } from './worker.js';

/** The record separates its fields with spaces, so it has to encode this name. */
const ANN = { owner: 'Änn, tab 🔒', ttl: '10m' } as const;
const BOB = { owner: 'bob', ttl: '10m' } as const;

/** The longest valid key in this namespace. The key of its record is hashed. */
const toLongKey = (name: string): string => `shop:${name}`.padEnd(512, 'x');

function expectGranted(result: SerializedClaimResult): SerializedClaim {
  if (!result.claimed) throw new Error(`The claim belongs to ${result.owner}.`);
  return result.claim;
}

/** Defines the tests of claims. */
export function describeClaims(fleet: Fleet): void {
  describe.each(DIRECTIONS)('the claim of a %s process, in a %s process,', (first, second) => {
    const getWorkers = () => [fleet.of(first)[0], fleet.of(second)[0]] as const;

    it.each([
      ['a short key', `document-${first}`],
      ['a key that is hashed', toLongKey(first)],
    ])('is read, respected, renewed and released, on %s', async (_, key) => {
      const [one, other] = getWorkers();
      const claim = expectGranted(await one.call('claim', key, ANN));
      expect(await other.call('getClaim', key)).toEqual(claim);
      expect(await other.call('claim', key, BOB)).toEqual({
        claimed: false,
        owner: ANN.owner,
        expiresAt: claim.expiresAt,
      });
      expect(await other.call('releaseClaim', key, BOB.owner)).toBe(false);

      const renewed = expectGranted(await other.call('claim', key, { ...ANN, ttl: '1h' }));
      expect(renewed.token).toBe(claim.token);
      expect(Date.parse(renewed.expiresAt)).toBeGreaterThan(Date.parse(claim.expiresAt));
      expect(await one.call('getClaim', key)).toEqual(renewed);

      expect(await other.call('releaseClaim', key, ANN.owner)).toBe(true);
      expect(await one.call('getClaim', key)).toBeUndefined();
      expect(BigInt(expectGranted(await one.call('claim', key, ANN)).token)).toBeGreaterThan(BigInt(claim.token));
    });

    it('is taken over with `force`', async () => {
      const [one, other] = getWorkers();
      const key = `taken-${first}`;
      const claim = expectGranted(await one.call('claim', key, ANN));
      const takeover = expectGranted(await other.call('claim', key, { ...BOB, force: true }));
      expect(BigInt(takeover.token)).toBeGreaterThan(BigInt(claim.token));
      expect(await one.call('releaseClaim', key, ANN.owner)).toBe(false);
      expect(await one.call('getClaim', key)).toEqual(takeover);
    });

    it('expires', async () => {
      const [one, other] = getWorkers();
      const key = `expired-${first}`;
      const claim = expectGranted(await one.call('claim', key, { ...ANN, ttl: '1s' }));
      await pollUntil('the claim has expired', async () => (await other.call('getClaim', key)) === undefined);
      const next = expectGranted(await other.call('claim', key, { ...BOB, ttl: '1s' }));
      expect(BigInt(next.token)).toBeGreaterThan(BigInt(claim.token));
      // By the backend's clock, the second claim began when the first had ended. Some backends estimate that clock.
      expect(Date.parse(next.expiresAt) - Date.parse(claim.expiresAt)).toBeGreaterThan(900);
    });
  });

  it('applies `ifToken` to the claims of a released process, and leaves one that it has ended', async () => {
    const [released, present] = [fleet.of('released')[0], fleet.of('present')[0]];
    const key = 'conditional';
    const { token: ifToken } = expectGranted(await released.call('claim', key, ANN));
    const renewed = expectGranted(await present.call('claim', key, { ...ANN, ttl: '1h', ifToken }));
    expect([renewed.token, await released.call('getClaim', key)]).toEqual([ifToken, renewed]);
    expect(await released.call('claim', key, BOB)).toMatchObject({ claimed: false, owner: ANN.owner });

    await released.call('releaseClaim', key, ANN.owner);
    expect(await present.call('claim', key, { ...ANN, ifToken })).toEqual({ claimed: false });
    const next = expectGranted(await released.call('claim', key, ANN));
    expect(await present.call('releaseClaim', key, ANN.owner, { ifToken })).toBe(false);
    expect(await present.call('releaseClaim', key, ANN.owner, { ifToken: next.token })).toBe(true);
    expect(await released.call('getClaim', key)).toBeUndefined();
  });

  it(
    'grants each claim to one owner when all processes request it concurrently',
    async () => {
      for (let i = 0; i < rounds('mixedFleetJobs'); i++) {
        const results = await Promise.all(
          fleet.workers.map((worker) => worker.call('claim', `cart-${i}`, { owner: worker.name, ttl: '10m' })),
        );
        expect(results.filter(({ claimed }) => claimed)).toHaveLength(1);
        expect(new Set(results.map((result) => (result.claimed ? result.claim : result).owner)).size).toBe(1);
      }
    },
    timeoutForRounds(60_000),
  );
}
