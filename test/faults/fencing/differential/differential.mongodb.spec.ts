import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { expectNoDifferences, TIMEOUT_MS } from './run-differential.js';

describe('on MongoDB, a fenced transaction behaves like the own transaction', () => {
  let server: MongodbReplicaSet;
  beforeAll(async () => {
    server = await MongodbReplicaSet.start({ members: 1 });
  }, 300_000);
  afterAll(() => server.stop());

  it.each(['Mongoose', 'Mongoose and nestjs-cls'])(
    'of %s',
    (client) => expectNoDifferences({ client, url: server.url }),
    TIMEOUT_MS,
  );
});
