import { randomUUID } from 'node:crypto';
import type { Locker } from '../../../lib/core/index.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { connected } from '../../support/clients/connected.js';
import type { Contender } from '../../support/processes/contender.js';
import { assertInTime, retryOnStall } from '../../support/timing/retry-on-stall.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import type { ZookeeperServer } from '../../support/servers/zookeeper-server.js';
import { EnsembleStage } from '../../support/stages/zookeeper-ensemble.stage.js';

const SESSION_MS = 6_000;
const PROCESSES = 3;
const TURNS = 10;
const OPTIONS = { lease: 10_000, wait: 30_000 };

/** F40, F44: servers are killed, and the locks are none the worse for it. */
describe('zookeeper: an ensemble', () => {
  let stage: EnsembleStage;
  let key: string;

  beforeAll(async () => {
    stage = await EnsembleStage.start(SESSION_MS);
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterEach(() => stage.restore(), 60_000);
  afterAll(() => stage.stop());

  it('the leader is killed: locks are granted again within a second, leases and places are kept, tokens grow', async () => {
    const client = (): Promise<Locker> => connected(stage.locker());
    const [holder, waiter, other] = await Promise.all([client(), client(), client()]);
    const lease = await holder.acquire(key);
    const waiting = waiter.acquire(key, OPTIONS);
    await other.using(`${key}-other`, () => Promise.resolve());
    await askUntil('it waits', async () => (await stage.queued(key)) === 2);
    let killed: ZookeeperServer | undefined;
    await retryOnStall(async (resetStall) => {
      await killed?.restart('kept');
      if (killed) await stage.ensemble.complete();
      const leader = (killed = await stage.ensemble.leader());
      await resetStall();
      const { result: tookMs, delayMs } = await withSchedulerDelay(async () => {
        const since = performance.now();
        await leader.kill();
        await askUntil('it is granted', () => other.using(`${key}-other`, OPTIONS, () => Promise.resolve(true)));
        return performance.now() - since;
      });
      assertInTime('The first grant after the kill', tookMs, 1_000 + 10 * delayMs);
    });
    expect(lease.signal.aborted).toBe(false);
    expect(await lease.release()).toEqual({ released: true });
    const next = await waiting;
    expect(next.token).toBeGreaterThan(lease.token);
    expect(await next.release()).toEqual({ released: true });
    expect(await stage.queued(key)).toBe(0);
    await killed?.restart('kept');
  }, 60_000);

  it('all servers are killed and started again: leases are kept', async () => {
    const locker = await connected(stage.locker({ sessionMs: 30_000 }));
    const lease = await locker.acquire(key);
    const { servers } = stage.ensemble;
    await Promise.all(servers.map((server) => server.kill()));
    await askUntil('it is suspect', () => Promise.resolve(lease.state === 'suspect'));
    await Promise.all(servers.map((server) => server.restart('kept')));
    await askUntil('it is held again', () => Promise.resolve(lease.state === 'held'));
    expect(lease.signal.aborted).toBe(false);
    expect(await stage.queued(key)).toBe(1);
    expect(await lease.release()).toEqual({ released: true });
  }, 60_000);

  it('processes take turns while one server after another is killed: no two at once, tokens grow, nothing is left', async () => {
    const contenders = await Promise.all(Array.from({ length: PROCESSES }, () => stage.contender()));
    const tokens: bigint[] = [];
    let isOver = false;
    let inside = 0;
    const turn = async (contender: Contender): Promise<void> => {
      const { token } = await contender.acquire(key, OPTIONS);
      expect(++inside).toBe(1);
      tokens.push(BigInt(token));
      inside--;
      await contender.release();
    };
    const work = async (contender: Contender): Promise<void> => {
      // Where an election takes longer than a call may, the caller is told, and asks again.
      while (!isOver) await turn(contender).catch(ifUnreachable);
    };
    const all = Promise.all(contenders.map(work));
    for (const server of stage.ensemble.servers) {
      await server.kill();
      const before = tokens.length;
      await Promise.race([all, askUntil('turns go on', () => Promise.resolve(tokens.length > before + TURNS))]);
      await server.restart('kept');
      await stage.ensemble.complete();
    }
    isOver = true;
    await all;
    expect(tokens).toEqual(tokens.toSorted((a, b) => (a < b ? -1 : 1)));
    expect(await stage.queued(key)).toBe(0);
  }, 120_000);
});

function ifUnreachable(error: unknown): void {
  if (!String(error).includes('LockBackendError')) throw error;
}
