import { randomUUID } from 'node:crypto';
import type { Locker } from '../../../lib/core/index.js';
import { now, periodSince } from '../../support/timing/period.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import type { Contender } from '../../support/processes/contender.js';
import { assertInTime, retryOnStall } from '../../support/timing/retry-on-stall.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import type { ZookeeperServer } from '../../support/servers/zookeeper-server.js';
import { EnsembleFixture } from '../../support/fixtures/zookeeper-ensemble.fixture.js';

const SESSION_MS = 6_000;
const PROCESSES = 3;
const TURNS = 10;
const OPTIONS = { lease: 10_000, wait: 30_000 };

/** F40, F44: locks keep working while servers are killed. */
describe('zookeeper: an ensemble', () => {
  let fixture: EnsembleFixture;
  let key: string;

  beforeAll(async () => {
    fixture = await EnsembleFixture.start(SESSION_MS);
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterEach(() => fixture.restore(), 60_000);
  afterAll(() => fixture.stop());

  it('grants locks again within a second after the leader is killed, and keeps leases, queue entries and token order', async () => {
    const createLocker = (): Promise<Locker> => ensureConnected(fixture.locker());
    const [holder, waiter, other] = await Promise.all([createLocker(), createLocker(), createLocker()]);
    const lease = await holder.acquire(key);
    const waiting = waiter.acquire(key, OPTIONS);
    await other.using(`${key}-other`, () => Promise.resolve());
    await pollUntil('the waiter is queued', async () => (await fixture.queueLength(key)) === 2);
    let killed: ZookeeperServer | undefined;
    await retryOnStall(async () => {
      await killed?.restart('kept');
      if (killed) await fixture.ensemble.untilAllServing();
      const leader = (killed = await fixture.ensemble.leader());
      const { result: recovery, delayMs } = await withSchedulerDelay(async () => {
        const since = now();
        await leader.kill();
        await pollUntil('a lock is granted', () => other.using(`${key}-other`, OPTIONS, () => Promise.resolve(true)));
        return periodSince(since);
      });
      assertInTime('The first grant after the kill', recovery, 1_000 + 10 * delayMs);
    });
    expect(lease.signal.aborted).toBe(false);
    expect(await lease.release()).toEqual({ released: true });
    const next = await waiting;
    expect(next.token).toBeGreaterThan(lease.token);
    expect(await next.release()).toEqual({ released: true });
    expect(await fixture.queueLength(key)).toBe(0);
    await killed?.restart('kept');
  }, 60_000);

  it('keeps leases when all servers are killed and restarted', async () => {
    const locker = await ensureConnected(fixture.locker({ sessionMs: 30_000 }));
    const lease = await locker.acquire(key);
    const { servers } = fixture.ensemble;
    await Promise.all(servers.map((server) => server.kill()));
    await pollUntil('the lease is suspect', () => Promise.resolve(lease.state === 'suspect'));
    await Promise.all(servers.map((server) => server.restart('kept')));
    await pollUntil('the lease is held again', () => Promise.resolve(lease.state === 'held'));
    expect(lease.signal.aborted).toBe(false);
    expect(await fixture.queueLength(key)).toBe(1);
    expect(await lease.release()).toEqual({ released: true });
  }, 60_000);

  it('keeps the lock exclusive, with growing tokens and no leftover nodes, while each server in turn is killed', async () => {
    const contenders = await Promise.all(Array.from({ length: PROCESSES }, () => fixture.contender()));
    const tokens: bigint[] = [];
    let isStopped = false;
    let holders = 0;
    const takeTurn = async (contender: Contender): Promise<void> => {
      const { token } = await contender.acquire(key, OPTIONS);
      expect(++holders).toBe(1);
      tokens.push(BigInt(token));
      holders--;
      await contender.release();
    };
    const work = async (contender: Contender): Promise<void> => {
      // If an election outlasts the operation timeout, the caller gets an error and retries.
      while (!isStopped) await takeTurn(contender).catch(ignoreBackendError);
    };
    const all = Promise.all(contenders.map(work));
    for (const server of fixture.ensemble.servers) {
      await server.kill();
      const before = tokens.length;
      await Promise.race([
        all,
        pollUntil('the processes keep taking turns', () => Promise.resolve(tokens.length > before + TURNS)),
      ]);
      await server.restart('kept');
      await fixture.ensemble.untilAllServing();
    }
    isStopped = true;
    await all;
    expect(tokens).toEqual(tokens.toSorted((a, b) => (a < b ? -1 : 1)));
    expect(await fixture.queueLength(key)).toBe(0);
  }, 120_000);
});

function ignoreBackendError(error: unknown): void {
  if (!String(error).includes('LockBackendError')) throw error;
}
