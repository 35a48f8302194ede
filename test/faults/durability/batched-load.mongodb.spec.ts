import { jest } from '@jest/globals';
import { allowWarnings } from '../../support/allow-warnings.js';
import { MongodbReplicaSet } from '../../support/servers/mongodb-replica-set.js';
import { MongodbServer, withMongodb } from '../../support/servers/mongodb-server.js';
import { SlowDisk } from '../../support/servers/slow-disk.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { loadPresent, useReleaseLoader } from '../mixed-versions/fleet/load-package.js';
import { BatchedLoad } from './batched-load.js';

jest.setTimeout(300_000);
allowWarnings(/^NESTJS_LOCKED_COPIES /);

describe('while batches are in flight, no key gets two holders or a falling token', () => {
  const loadReleased = useReleaseLoader();
  const resources: { stop(): Promise<void> }[] = [];
  let load: BatchedLoad;

  beforeEach(() => {
    load = new BatchedLoad();
  });

  afterEach(async () => {
    try {
      await load.stop();
    } finally {
      for (const resource of resources.splice(0).reverse()) await resource.stop();
    }
  });

  function stopLater<T extends { stop(): Promise<void> }>(resource: T): T {
    resources.push(resource);
    return resource;
  }

  async function expectRecovery(): Promise<void> {
    await load.untilProgress();
    await load.stop();
    expect(load.violations).toEqual([]);
    for (const error of load.errors) expect(error).toMatchObject({ name: 'LockBackendError', transient: true });
    expect(load.batches.failed).toBeGreaterThan(0);
  }

  it('in a crash of a standalone server with a slow disk (imitated)', async () => {
    const disk = stopLater(await SlowDisk.create());
    const server = stopLater(await MongodbServer.start(disk.environment));
    await load.start(server.url, [loadPresent, loadPresent]);
    await load.untilProgress();

    await disk.whileSlow(async () => {
      const { confirmed } = load.batches;
      await pollUntil('the slow disk confirms batches', async () => load.batches.confirmed > confirmed + 10);
      await load.atNextBatch(() => server.kill());
    });
    await server.restart('kept');
    await expectRecovery();
  });

  it('in a step-down of a primary whose batches wait for a majority', async () => {
    const replicaSet = stopLater(await MongodbReplicaSet.start({ electionTimeoutMs: 5_000 }));
    const primary = await replicaSet.primary();
    const secondaries = replicaSet.members.filter((member) => member !== primary);
    const signalSecondaries = (signal: 'SIGSTOP' | 'SIGCONT'): void => {
      for (const secondary of secondaries) secondary.signal(signal);
    };
    await load.start(replicaSet.url, [loadPresent, loadPresent]);
    await load.untilProgress();

    await load.atNextBatch(() => signalSecondaries('SIGSTOP'));
    await withMongodb(primary.adminUrl, (client) => client.db('admin').command({ replSetStepDown: 60, force: true }));
    signalSecondaries('SIGCONT');
    await expectRecovery();
  });

  it('in a mixed fleet with the last release', async () => {
    const { url } = stopLater(await MongodbReplicaSet.start({ members: 1 }));
    await load.start(url, [loadPresent, loadReleased]);
    for (let round = 0; round < 3; round++) await load.untilProgress();
    await load.stop();
    expect(load.violations).toEqual([]);
    expect(load.errors).toEqual([]);
  });
});
