import { pollUntil } from '../../../support/timing/poll-until.js';
import { DIRECTIONS, type Fleet } from './fleet.js';

/** Defines the tests of heartbeats and the job catalogue. */
export function describeOperations(fleet: Fleet): void {
  describe('heartbeats', () => {
    it.each(DIRECTIONS)(
      'let a %s process see a %s holder and waiter, and revoke the holder',
      async (first, second) => {
        const key = `revoked-${first}`;
        const [[observer], [holder, waiter]] = [fleet.of(first), fleet.of(second)];
        const token = await holder.call('acquire', key, { method: 'Orders.pay', label: 'order:<id>' });
        const grant = waiter.call('acquire', key, { method: 'Orders.cancel' });
        // If the test fails before it awaits this grant, the rejection must not affect other tests.
        grant.catch(() => undefined);
        await pollUntil('the holder and the waiter are visible', async () => {
          const { holders, waiters } = await observer.call('inspect', key);
          return holders.length > 0 && waiters.length > 0;
        });
        const { holders, waiters } = await observer.call('inspect', key);
        expect({ holders, waiters }).toMatchObject({
          holders: [{ pid: holder.pid, token, mode: 'exclusive', method: 'Orders.pay', label: 'order:<id>' }],
          waiters: [{ pid: waiter.pid, count: 1, method: 'Orders.cancel' }],
        });

        await observer.call('revoke', key, { id: holders[0]?.id, reason: 'It hangs.' });
        await pollUntil('the holder has confirmed the revocation', async () => {
          const [revoked] = (await observer.call('inspect', key)).holders;
          return revoked?.revocation?.isConfirmed === true && revoked.revocation.reason === 'It hangs.';
        });
        expect(await holder.call('release', key)).toBe(false);
        expect(BigInt(await grant)).toBeGreaterThan(BigInt(token));
        expect(await waiter.call('release', key)).toBe(true);
      },
      60_000,
    );

    it.each(DIRECTIONS)('show a %s process the other keys of a call in a %s process', async (first, second) => {
      const [[observer], [holder]] = [fleet.of(first), fleet.of(second)];
      const [from, to, unrelated] = [`from-${first}`, `to-${first}`, `unrelated-${first}`];
      await holder.call('acquire', unrelated, {});
      await holder.call('acquireAll', [from, to]);
      const getHolders = async (key: string) => (await observer.call('inspect', key)).holders;
      await pollUntil('the holder is visible', async () => (await getHolders(to)).length > 0);
      expect(await getHolders(from)).toMatchObject([{ pid: holder.pid, otherKeys: [to] }]);
      for (const key of [from, unrelated]) expect(await holder.call('release', key)).toBe(true);
    });
  });

  describe('the job catalogue', () => {
    it.each(DIRECTIONS)('keeps the job of a %s process when a %s process changes it', async (first, second) => {
      const prefix = `listed-${first}:`;
      const [one, other] = [fleet.of(first)[0], fleet.of(second)[0]];
      const keys = [`${prefix}a`, `${prefix}b`] as const;
      await one.call('runTick', keys[0], 0, {});
      await other.call('runTick', keys[1], 0, {});
      await pollUntil('both jobs are listed', async () => (await one.call('listJobs', prefix)).length === 2);
      expect(await other.call('listJobs', prefix)).toEqual(keys);

      expect(await fleet.of(second)[1].call('forgetJob', keys[1])).toBe(true);
      expect(await one.call('listJobs', prefix)).toEqual([keys[0]]);
    });
  });
}
