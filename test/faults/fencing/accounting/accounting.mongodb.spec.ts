import { toDirectUrl } from '../../../support/fencing/rules/mongodb.fixture.js';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { expectBatchRulesToHold } from './batches/run-batches.js';
import { expectRulesToHold, SEEDS, TIMEOUT_MS } from './run-accounting.js';

let server: MongodbReplicaSet;

beforeAll(async () => {
  server = await MongodbReplicaSet.start({ members: 1 });
}, 300_000);

afterAll(() => server.stop());

describe.each(['Mongoose', 'Mongoose and nestjs-cls'])('fenced transactions on MongoDB with %s', (client) => {
  it.each(SEEDS)(
    'account for every call of seed %i',
    (seed) => expectRulesToHold({ client, url: server.url, seed }),
    TIMEOUT_MS,
  );

  it.each(SEEDS)(
    'account for every call in the batches of seed %i',
    (seed) => expectBatchRulesToHold({ client, url: toDirectUrl(server.url), seed }),
    TIMEOUT_MS,
  );
});
