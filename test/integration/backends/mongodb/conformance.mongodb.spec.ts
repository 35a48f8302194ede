import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { MongoClient } from 'mongodb';
import { mongodb } from '../../../../lib/backends/mongodb/index.js';
import { describeLockBackend, type SuiteRunner } from '../../../../lib/testing/index.js';
import { listLiveEntries } from '../../../support/clients/mongodb-locks.js';
import { thirdInQuickRun } from '../../../support/rounds.js';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { startMongodb } from '../../../support/servers/mongodb-server.js';
import type { Server } from '../../../support/servers/start-server.js';

// One rule makes 2,000 majority writes, with three servers on this machine.
jest.setTimeout(120_000);

describe.each<[string, () => Promise<Server>, SuiteRunner]>([
  ['a standalone server', startMongodb, { describe, it }],
  ['a replica set of three members', () => MongodbReplicaSet.start(), thirdInQuickRun(0)],
])('on %s', (_, start, runner) => {
  let server: Server;
  let admin: MongoClient;

  beforeAll(async () => {
    server = await start();
    admin = new MongoClient(server.url);
  }, 300_000);

  afterAll(async () => {
    await admin.close();
    await server.stop();
  });

  function createFixture() {
    const collection = admin.db().collection(`locks_${randomUUID()}`);
    return Promise.resolve({
      // Every operation waits for the journal of up to three servers on this machine.
      leaseMs: 600,
      open: () => mongodb({ url: server.url, collection: collection.collectionName }),
      residue: async () => (await listLiveEntries(collection)).length,
      close: async () => {
        await collection.drop();
      },
    });
  }

  describeLockBackend('mongodb', createFixture, runner);
});
