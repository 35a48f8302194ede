import { mongooseClient, toDirectUrl, useMongodbDatabase } from '../../../support/fencing/rules/mongodb.fixture.js';
import { withMongodb } from '../../../support/servers/mongodb-server.js';
import { describeBatches } from './describe-batches.js';

const WAYS = ['currentTransaction()', 'transactionAsyncLocalStorage', 'nestjs-cls'] as const;

const data = useMongodbDatabase();

describe('batches on MongoDB', () => {
  describeBatches({
    data,
    listClients: (database) => WAYS.map((through) => mongooseClient(through, database)),
    adaptUrl: toDirectUrl,
    // A blocked transaction does not wait in the server, but starts again. So this counts those that block.
    async watchBlocked() {
      const status = await withMongodb(data.url, (client) => client.db('admin').command({ serverStatus: 1 }));
      const { currentOpen } = status['transactions'] as { currentOpen: number };
      return () => Promise.resolve(currentOpen);
    },
  });
});
