import { once } from 'node:events';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { every, type Lease, Locker, type LockerOptions } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { Lockers } from '../../support/cli/lockers.js';
import { CONTENDED_BACKENDS, type ContendedBackend } from '../../support/fixtures/contended-backends.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { pollUntil } from '../../support/timing/poll-until.js';

// The Lockers of a test have their own connections, and share nothing but the server.
describe.each(Object.entries(CONTENDED_BACKENDS))('inspection and revoking on %s', (name, start) => {
  let server: ContendedBackend;
  const lockers: Locker[] = [];

  async function open(instance: string, options: LockerOptions = {}): Promise<Locker> {
    const locker = new Locker(await loadBackend(server.longSessionUrl ?? server.url), { instance, ...options });
    lockers.push(locker);
    await locker.ping();
    return locker;
  }

  beforeAll(async () => {
    server = await start();
  }, 120_000);
  afterAll(async () => {
    await Promise.all(lockers.map((locker) => locker.close({ drain: 0 })));
    await server.stop();
  });

  // One test covers all lock modes, because each needs the same wait for heartbeats.
  test('names the holders of every lock mode, and revokes exactly the chosen grants', async () => {
    const [first, second, operator] = [await open('first'), await open('second'), await open('operator')];
    allowWarnings(/`<a>` is literal text/);
    const key = 'größe:"<a>"\\';
    const exclusive = await first.acquire(key);
    const waiting = second.acquire(key, { wait: '1m' });
    const permits = [await first.acquire('api', { permits: 3 }), await first.acquire('api', { permits: 3 })];
    const readers = [
      await first.acquire('catalog', { mode: 'shared' }),
      await second.acquire('catalog', { mode: 'shared' }),
    ];
    await (await open('quiet', { heartbeat: false })).acquire('unreported');

    const summarise = async (): Promise<string[]> =>
      (await operator.list()).locks
        .map(
          (lock) =>
            `${lock.key} ${lock.holders
              .map(({ instance }) => instance)
              .sort()
              .join()} ${String(lock.waiting)}`,
        )
        .sort();
    const expected = ['api first,first 0', 'catalog first,second 0', `${key} first 1`];
    await pollUntil('all locks are listed', async () => String(await summarise()) === String(expected));
    expect(await operator.inspect('unreported')).toMatchObject({ state: 'heldByUnknown', gaps: [] });
    expect(await operator.inspect('unused')).toMatchObject({ state: 'free', gaps: [] });

    const revokeOldest = async (sharedKey: string) => {
      // Times from different processes are estimates, so only the order within a process is certain.
      const oldest = (await operator.inspect(sharedKey)).holders.find(({ instance }) => instance === 'first');
      await operator.revoke(sharedKey, { id: oldest!.id, reason: 'stuck' });
    };
    const revoked = [exclusive, permits[0]!, readers[0]!];
    const aborted = Promise.all(revoked.map(({ signal }) => once(signal, 'abort')));
    await Promise.all([
      operator.revoke(key, { token: exclusive.token, reason: 'stuck' }),
      revokeOldest('api'),
      revokeOldest('catalog'),
      aborted,
    ]);
    expect(revoked.map(({ signal }) => (signal.reason as { reason: string }).reason)).toEqual([
      'forced',
      'forced',
      'forced',
    ]);
    expect([permits[1]?.signal.aborted, readers[1]?.signal.aborted]).toEqual([false, false]);
    expect(await operator.tryAcquire(key)).toBeUndefined();

    await exclusive.release();
    const next = await waiting;
    expect(next.token).toBeGreaterThan(exclusive.token);
    expect((await operator.revoke(key, { token: exclusive.token, reason: 'late' })).outcome).not.toBe('revoked');
    next.assertHeld();
  });

  if (IS_FULL_RUN || name === 'postgres')
    test('confirms the revocation of one of two shared holders that stops at once', async () => {
      const [stopping, staying, operator] = [await open('stopping'), await open('staying'), await open('operator')];
      const modes = Object.entries({ readers: { mode: 'shared' }, permits: { permits: 2 } } as const);
      const results = modes.map(async ([key, options]) => {
        const [lease, kept] = [await stopping.acquire(key, options), await staying.acquire(key, options)];
        const released = new Promise((resolve) =>
          lease.signal.addEventListener('abort', () => resolve(lease.release())),
        );
        const { holders } = await Lockers.untilVisible(operator, key, (lock) => lock.holders.length === 2);
        const { id } = holders.find(({ instance }) => instance === 'stopping')!;
        const { outcome } = await operator.revoke(key, { id, reason: 'stuck' });
        await released;
        await kept.release();
        return outcome;
      });
      expect(await Promise.all(results)).toEqual(['revoked', 'revoked']);
    });

  test('names 200 locks of one holder, and revokes them concurrently from 4 other Lockers', async () => {
    const holder = await open('busy');
    const operators = await Promise.all([0, 1, 2, 3].map((index) => open(`operator-${String(index)}`)));
    const leases: Lease[] = [];
    for (let index = 0; index < 200; index++) leases.push(await holder.acquire(`busy:${String(index)}`));
    await pollUntil(
      'all locks are counted',
      async () => (await operators[0]!.list({ prefix: 'busy:', limit: 1 })).totals.held === 200,
    );

    const results = await Promise.all(
      leases.map(({ token }, index) =>
        operators[index % 4]!.revoke(`busy:${String(index)}`, { token, reason: 'stuck' }),
      ),
    );
    expect(new Set(results.map(({ outcome }) => outcome))).toEqual(new Set(['revoked']));
    expect(new Set(leases.map(({ state }) => state))).toEqual(new Set(['lost']));
  });

  test('lists a job that no process schedules, until it is forgotten', async () => {
    const [worker, operator] = [await open('worker'), await open('operator')];
    await worker.job('report', every(86_400_000), { method: 'Reports.send' }).catchUp(0, () => undefined);
    await pollUntil('the job is registered', async () => (await operator.jobs()).length > 0);
    await worker.close();
    expect(await operator.jobs()).toMatchObject([{ key: 'report', method: 'Reports.send', nextDue: expect.any(Date) }]);
    expect([await operator.forgetJob('report'), await operator.jobs()]).toEqual([true, []]);
  });
});
