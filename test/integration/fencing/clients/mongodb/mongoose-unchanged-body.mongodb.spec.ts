import { MongodbReplicaSet } from '../../../../support/servers/mongodb-replica-set.js';
import { countStoredWrites } from '../unchanged-body.js';

let server: MongodbReplicaSet;

beforeAll(async () => {
  server = await MongodbReplicaSet.start({ members: 1 });
}, 300_000);
afterAll(() => server.stop());

it('@nestjs/mongoose with transactionAsyncLocalStorage rolls back an unchanged body, and refuses an inner transaction', async () => {
  const stored = await countStoredWrites('Mongoose', server.url);
  expect(stored).toEqual({ returned: 30, thrown: 0, inner: 0, detached: 0, independent: 10 });
}, 120_000);
