import { randomUUID } from 'node:crypto';
import { pollUntil } from '../../support/timing/poll-until.js';
import { containsRequest, containsSuccessReply } from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';

const SESSION_MS = 1_500;
const EXCLUSIVE = { lease: 10_000, wait: 30_000 };
const SHARED = { ...EXCLUSIVE, mode: 'shared' } as const;

describe('zookeeper: shared locks across processes', () => {
  let fixture: ZookeeperFixture;
  let longSessionUrl: string;
  let key: string;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(SESSION_MS);
    // For the processes that survive. A short stall of the machine must not expire their sessions.
    longSessionUrl = `${fixture.server.url}?session=30s`;
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterAll(() => fixture.stop());

  it('queues a waiting reader again when its session expires, and grants it a shared lock', async () => {
    const proxy = await fixture.proxy();
    const reader = fixture.locker(proxy.url);
    const writing = await fixture.locker(longSessionUrl).acquire(key);
    const waiting = reader.acquire(key, SHARED);
    await fixture.untilQueued(key, 2);
    const [, node] = await fixture.queue(key);
    proxy.blackhole('both');
    await pollUntil('the session has expired', async () => !(await fixture.queue(key)).includes(node as string));
    await proxy.heal();
    await fixture.untilQueued(key, 2);
    await writing.release();
    const lease = await waiting;
    const otherReader = await fixture.locker(longSessionUrl).acquire(key, SHARED);
    expect(await fixture.queue(key)).toHaveLength(2);
    expect(await lease.release()).toEqual({ released: true });
    expect(await otherReader.release()).toEqual({ released: true });
  }, 30_000);

  it('creates only one node for a reader when the reply to its request is lost', async () => {
    const proxy = await fixture.proxy();
    const locker = fixture.locker(proxy.url);
    // Creates the parent node.
    await locker.using(key, () => Promise.resolve());
    const lost = proxy.dropNextReply((request) => containsRequest(request, 'create', key), {
      isReply: containsSuccessReply,
    });
    const lease = await locker.acquire(key, SHARED);
    await lost;
    expect(await fixture.queue(key)).toHaveLength(1);
    expect(await lease.release()).toEqual({ released: true });
    expect(await fixture.queue(key)).toEqual([]);
  });
});
