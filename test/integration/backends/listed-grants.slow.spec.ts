// What an operator sees, and what a revocation then changes, through the API and the command line.
import { jest } from '@jest/globals';
import type { CallOptions, Locker, LockInspection } from '../../../lib/core/index.js';
import { CliProcess, installPython, runCli } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import { gate, watch } from '../../support/core/fixture.js';
import { type ContendedBackend, LEASE_BASED_BACKENDS } from '../../support/fixtures/contended-backends.js';
import { untilLost } from '../../support/until-lost.js';

// The tests run concurrently, and some of them start processes.
jest.setTimeout(90_000);

const SHARED = { mode: 'shared' } as const;

describe.each(['redis', 'postgres'] as const)('on %s', (name) => {
  const lockers = new Lockers();
  let server: ContendedBackend;
  let app: Locker;
  let otherApp: Locker;
  let operator: Locker;

  beforeAll(async () => {
    await installPython();
    server = await LEASE_BASED_BACKENDS[name]();
    [app, otherApp, operator] = [
      await lockers.open(server.url),
      await lockers.open(server.url),
      await lockers.open(server.url),
    ];
  }, 120_000);
  afterAll(async () => {
    CliProcess.killAll();
    await lockers.stop();
    await server.stop();
  });

  const until = (key: string, isExpected?: (lock: LockInspection) => boolean) =>
    Lockers.untilVisible(operator, key, isExpected);
  const cli = (...args: string[]) => runCli(args, { LOCK_URL: server.url });
  const revoke = (key: string, id: string) => operator.revoke(key, { id, reason: 'It hangs' });

  /** Returns the ID of a read lock once this many readers are listed. */
  async function listReaders(key: string, count: number): Promise<string> {
    return (await until(key, ({ holders }) => holders[0]?.callers === count)).holders[0]!.id;
  }

  describe('revoking a read lock', () => {
    it.concurrent('spares a newer reader after the listed one has finished', async () => {
      const first = await app.acquire('replaced', SHARED);
      const id = await listReaders('replaced', 1);
      const second = await app.acquire('replaced', SHARED);
      await listReaders('replaced', 2);
      await first.release();
      await listReaders('replaced', 1);

      const { outcome } = await revoke('replaced', id);

      expect([outcome, second.state]).toEqual(['notHeld', 'held']);
    });

    it.concurrent('changes nothing if a reader has joined, and ends both with the new ID', async () => {
      const first = await app.acquire('joined', SHARED);
      const id = await listReaders('joined', 1);
      const second = await app.acquire('joined', SHARED);

      expect(await revoke('joined', id)).toMatchObject({ outcome: 'unknownHolder', hasNewerReaders: true });
      expect([first.state, second.state]).toEqual(['held', 'held']);

      await revoke('joined', await listReaders('joined', 2));
      await Promise.all([untilLost(first), untilLost(second)]);
    });

    it.concurrent('says on the command line that a reader has joined, and accepts the ID when it has left', async () => {
      const first = await app.acquire('asked', SHARED);
      const id = await listReaders('asked', 1);
      const second = await app.acquire('asked', SHARED);
      await listReaders('asked', 2);

      const refused = await cli('revoke', 'asked', '--id', id, '--yes');
      expect(refused).toMatchObject({ code: 1, stdout: expect.stringContaining('newer readers share') });
      expect(refused.stdout).toContain('shared, one of 2 calls');
      expect([first.state, second.state]).toEqual(['held', 'held']);

      await second.release();
      expect((await cli('revoke', 'asked', '--id', id, '--yes')).code).toBe(0);
      await untilLost(first);
    });
  });

  describe('revoking a permit', () => {
    async function holdBesideAnother(key: string, options: CallOptions = {}) {
      const lease = await app.acquire(key, { ...options, permits: 2, method: 'Quotes.load' });
      await otherApp.acquire(key, { permits: 2 });
      const { holders } = await until(key, (lock) => lock.holders.length === 2);
      return { lease, id: holders.find(({ method }) => method === 'Quotes.load')!.id };
    }

    it.concurrent('answers `notHeld` if its holder has just finished', async () => {
      const { lease, id } = await holdBesideAnother('finished');
      await lease.release();

      expect(await revoke('finished', id)).toMatchObject({ outcome: 'notHeld', freeInMs: 0 });
    });

    it.concurrent('does not answer `revoked` if its holder has just finished, and `minHold` keeps it', async () => {
      const { lease, id } = await holdBesideAnother('kept', { minHold: '1m' });
      await lease.release();

      // If a heartbeat comes first, the hold that remains has no known holder.
      expect((await revoke('kept', id)).outcome).toMatch(/^(notHeld|unknownHolder)$/);
    });

    it.concurrent('answers `revoked` if its holder stops at once', async () => {
      const { lease, id } = await holdBesideAnother('stopped');
      lease.signal.addEventListener('abort', () => void lease.release());

      expect(await revoke('stopped', id)).toMatchObject({ outcome: 'revoked' });
    });
  });

  it.concurrent('warns that a revoked call in a deadlock still runs its nested method, and it does', async () => {
    const steps: string[] = [];
    const [hasX, hasY] = [gate(), gate()];
    const revoked = app.using('x', async () => {
      hasX.open();
      await hasY.opened;
      await app.using('y', { wait: '1m' }, () => void steps.push('nested'));
    });
    const other = otherApp.using('y', async () => {
      hasY.open();
      await hasX.opened;
      await otherApp.using('x', { wait: '1m' }, () => void steps.push('other'));
    });
    const failure = revoked.catch((error: unknown) => error);
    watch(other);
    await until('x', ({ chains }) => chains[0]?.isCycle === true);

    const { stdout } = await cli('revoke', 'x', '--yes');

    expect(stdout).toMatch(/Revoking does not end that wait.*nested call still runs.*(Revoked|Requested)/s);
    expect(await failure).toMatchObject({ reason: 'forced' });
    expect(steps).toEqual(['other', 'nested']);
  });

  it.concurrent('names each method that waits in one process', async () => {
    await otherApp.acquire('awaited');
    for (const method of ['Orders.pay', 'Orders.cancel', 'Orders.pay']) {
      watch(app.acquire('awaited', { method, wait: '1m' }));
    }

    const { waiters } = await until('awaited', ({ waiting }) => waiting === 3);

    expect(waiters.map(({ method, count }) => `${count} ${method}`)).toEqual(['2 Orders.pay', '1 Orders.cancel']);
    expect((await cli('inspect', 'awaited')).stdout).toMatch(/Orders.pay .* 2 .*\nOrders.cancel .* 1 /);
  });

  it.concurrent('does not call a holder the cause of a chain, because its wait may be unknown', async () => {
    await app.acquire('manual:a');
    await otherApp.acquire('manual:b');
    watch(app.acquire('manual:b', { wait: '1m' }));
    watch(otherApp.acquire('manual:a', { wait: '1m' }));
    watch(app.using('manual:c', () => app.using('manual:b', { wait: '1m' }, () => undefined)));
    await until('manual:c', ({ chains }) => chains[0]?.links[1]?.holder !== undefined);

    for (const { stdout } of [await cli('list', 'manual:'), await cli('inspect', 'manual:b')]) {
      expect(stdout).toContain('which is the last known blocker');
      expect(stdout).toMatch(/A deadlock can be missing.*acquire\(\)/);
    }
  });

  it.concurrent('counts the keys of a call that it does not name', async () => {
    const keys = Array.from({ length: 25 }, (_, index) => `many:${index}`);
    await app.acquire(keys);

    const { holders } = await until('many:0', (lock) => lock.holders[0]?.otherKeyCount === 24);

    expect(holders[0]?.otherKeys).toHaveLength(8);
    const { stdout } = await cli('revoke', 'many:0', '--yes');
    expect(stdout).toMatch(/Also holds .* and 16 more\n.*The same call keeps .* and 16 more until it ends/s);
  });

  it.concurrent('names the escaped key on the command line if a value was typed as it is', async () => {
    await app.acquire('slot:mon%3A19%3A30');
    await until('slot:mon%3A19%3A30');

    for (const { stderr } of [await cli('inspect', 'slot:mon:19:30'), await cli('list', 'slot:mon:19')]) {
      expect(stderr).toContain('"slot:mon%3A19%3A30" is in use');
    }
  });
});
