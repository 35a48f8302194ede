import { randomUUID } from 'node:crypto';
import client from 'node-zookeeper-client';
import { openZookeeper } from '../../../lib/backends/zookeeper/zookeeper.options.js';
import { type Busy, type Hold, isBusy, type LockBackend, type LockMode } from '../../../lib/core/contract/backend.js';
import { ZookeeperAdmin } from '../../support/clients/zookeeper-admin.js';
import { ZookeeperEnsemble } from '../../support/servers/zookeeper-ensemble.js';
import type { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

/** By how much a server is behind the others. */
const LAG_MS = 400;

describe('zookeeper: whether further readers of a process may join', () => {
  let ensemble: ZookeeperEnsemble;
  let leader: ZookeeperServer;
  let admin: ZookeeperAdmin;
  let key: string;
  const opened: LockBackend[] = [];

  beforeAll(async () => {
    ensemble = await ZookeeperEnsemble.start({ partible: true });
    leader = await ensemble.leader();
    admin = await ZookeeperAdmin.connect(leader.address);
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterEach(async () => {
    await ensemble.heal();
    for (const backend of opened.splice(0)) await backend.close?.();
  });
  afterAll(async () => {
    await admin.close();
    await ensemble.stop();
  });

  function open(server: ZookeeperServer, highestSequence?: number): LockBackend {
    const options = { url: `${server.url}?session=30s` };
    const backend = openZookeeper(options, client.createClient, highestSequence);
    opened.push(backend);
    return backend;
  }

  function ask(backend: LockBackend, mode: LockMode, onQueued = (): void => undefined): Promise<Hold | Busy> {
    const { signal } = new AbortController();
    const owner = randomUUID();
    return backend.acquire({ key, owner, leaseMs: 10_000, turns: 1, mode, mayWait: true, signal, onQueued });
  }

  async function share(backend: LockBackend): Promise<Hold> {
    return holdOf(await ask(backend, 'shared'));
  }

  /** Settles when it waits. */
  function queue(backend: LockBackend, mode: LockMode): Promise<{ readonly answer: Promise<Hold | Busy> }> {
    return new Promise((resolve) => {
      const answer = ask(backend, mode, () => {
        resolve({ answer });
      });
    });
  }

  it('none may as soon as somebody waits for the key alone, though the reader’s server has not heard of him', async () => {
    const behind = await ensemble.follower();
    const reader = await share(open(behind));
    expect(await reader.admits?.()).toBe(true);
    ensemble.delay(behind, LAG_MS);
    const writer = await queue(open(leader), 'exclusive');
    expect(await reader.admits?.()).toBe(false);
    await reader.release({ used: 1 });
    expect(await holdOf(await writer.answer).release({ used: 1 })).toBe(true);
  }, 30_000);

  it('none may when the queue has to begin anew: others wait for that, and share the key then', async () => {
    const reader = await share(open(leader, 0));
    expect(await reader.admits?.()).toBe(true);
    const other = await queue(open(leader, 0), 'shared');
    expect(await reader.admits?.()).toBe(false);
    await reader.release({ used: 1 });
    expect(await holdOf(await other.answer).release({ used: 1 })).toBe(true);
  }, 30_000);

  it('none may when somebody has deleted the reader’s node', async () => {
    const reader = await share(open(leader));
    const [name] = await admin.children(`/locks/${key}`);
    await admin.remove(`/locks/${key}/${name as string}`);
    expect(await reader.admits?.()).toBe(false);
  });
});

function holdOf(answer: Hold | Busy): Hold {
  if (isBusy(answer)) throw new Error('The key is busy.');
  return answer;
}
