import { MongoClient } from 'mongodb';
import { MongodbReplicaSet } from '../../support/servers/mongodb-replica-set.js';
import { describeClaims } from './fleet/describe-claims.js';
import { describeLocks } from './fleet/describe-locks.js';
import { describeOperations } from './fleet/describe-operations.js';
import { countWaiters, DIRECTIONS, useFleet } from './fleet/fleet.js';
import { useRelease } from './fleet/use-release.js';

describe('a mixed fleet on MongoDB', () => {
  const fleet = useFleet(useRelease(), async () => {
    const server = await MongodbReplicaSet.start({ members: 1 });
    const client = new MongoClient(server.url);
    const records = client.db().collection<{ _id: string; text?: string }>('nestjs_locked');
    return {
      url: server.url,
      queueLength: async (key) => countWaiters((await records.findOne({ _id: `lock:${key}` }))?.text),
      async stop() {
        await client.close();
        await server.stop();
      },
    };
  });

  describeLocks(fleet, { hasQueue: true });
  describeOperations(fleet);
  describeClaims(fleet);

  describe.each(['guard', 'fencedUpdate'] as const)('%s()', (method) => {
    it.each(DIRECTIONS)('compares the token that a %s process stored in a %s process', async (first, second) => {
      const fence = { storeKey: `${method}-${first}`, backend: 'mongodb' };
      await fleet.of(first)[0].call('writeToMongodb', method, { ...fence, token: '1700000000000002' });
      const write = (token: string) => fleet.of(second)[0].call('writeToMongodb', method, { ...fence, token });
      await expect(write('1700000000000001')).rejects.toThrow('StaleTokenError');
      await expect(write('1700000000000003')).resolves.toBeUndefined();
    });
  });
});
