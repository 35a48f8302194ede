import { randomUUID } from 'node:crypto';
import { askUntil } from '../../support/timing/ask-until.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { TICK_MS } from '../../support/servers/zookeeper-kind.js';
import { asksFor, confirms } from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperStage } from '../../support/stages/zookeeper.stage.js';

const SESSION_MS = 1_500;
const PATIENT = { lease: 10_000, wait: 30_000 };
const SHARED = { ...PATIENT, mode: 'shared' } as const;
const PERMIT = { ...PATIENT, permits: 2 } as const;

describe('zookeeper: keys that several processes hold', () => {
  let stage: ZookeeperStage;
  let patient: string;
  let key: string;

  beforeAll(async () => {
    stage = await ZookeeperStage.start(SESSION_MS);
    // Of those who do not die: a machine that stands still for a moment is not to end their sessions.
    patient = `${stage.server.url}?session=30s`;
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterAll(() => stage.stop());

  it.each([
    ['a reader', 'a writer', SHARED, PATIENT],
    ['who has one of two permits', 'the next one', PERMIT, PERMIT],
  ])(
    'F01: %s is killed: %s is granted the key when that session has ended',
    async (_dies, _next, held, wanted) => {
      const dying = await stage.contender();
      const [other, next] = [await stage.contender(patient), await stage.contender(patient)];
      await dying.acquire(key, held);
      const [place] = await stage.queue(key);
      await other.acquire(key, held);
      const waiting = next.acquire(key, wanted);
      await stage.untilQueued(key, 3);
      const { result: tookMs, delayMs } = await withSchedulerDelay(async () => {
        const since = performance.now();
        await dying.kill();
        // With permits the other one keeps his.
        if (wanted === PATIENT) await other.release();
        await waiting;
        return performance.now() - since;
      });
      expect(await stage.queue(key)).not.toContain(place);
      expect(tookMs).toBeLessThan(SESSION_MS + 2 * TICK_MS + 250 + 5 * delayMs);
      expect(await stage.queue(key)).toHaveLength(wanted === PATIENT ? 1 : 2);
      await next.release();
    },
    60_000,
  );

  it('a reader who waits when his session ends takes a new place, and shares the key', async () => {
    const proxy = await stage.proxy();
    const reader = stage.locker(proxy.url);
    const writing = await stage.locker(patient).acquire(key);
    const waiting = reader.acquire(key, SHARED);
    await stage.untilQueued(key, 2);
    const [, place] = await stage.queue(key);
    proxy.blackhole('both');
    await askUntil('his session has ended', async () => !(await stage.queue(key)).includes(place as string));
    await proxy.heal();
    await stage.untilQueued(key, 2);
    await writing.release();
    const lease = await waiting;
    const beside = await stage.locker(patient).acquire(key, SHARED);
    expect(await stage.queue(key)).toHaveLength(2);
    expect(await lease.release()).toEqual({ released: true });
    expect(await beside.release()).toEqual({ released: true });
  }, 30_000);

  it('the answer to a reader’s request is lost: he has one place all the same', async () => {
    const proxy = await stage.proxy();
    const locker = stage.locker(proxy.url);
    // The node of the key is there.
    await locker.using(key, () => Promise.resolve());
    const lost = proxy.dropNextReply((request) => asksFor(request, 'create', key), { isReply: confirms });
    const lease = await locker.acquire(key, SHARED);
    await lost;
    expect(await stage.queue(key)).toHaveLength(1);
    expect(await lease.release()).toEqual({ released: true });
    expect(await stage.queue(key)).toEqual([]);
  });
});
