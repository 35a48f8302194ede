import { MongoClient } from 'mongodb';
import { mongodb, type MongodbClient } from '../../../../lib/backends/mongodb/index.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { startMongodb } from '../../../support/servers/mongodb-server.js';
import type { Server } from '../../../support/servers/start-server.js';

describe('a MongoDB client with timeoutMS', () => {
  const warnings = captureWarnings();
  let server: Server;
  let client: MongoClient;

  beforeAll(async () => {
    server = await startMongodb();
    client = new MongoClient(server.url, { writeConcern: { w: 'majority' } });
  }, 300_000);

  afterAll(async () => {
    await client.close();
    await server.stop();
  });

  /** Imitates the collections of driver 6. Up to 6.13.0, they fall back to the write concern of the client. */
  function imitateDriver(dropsWriteConcern: boolean): MongodbClient {
    const db = client.db();
    const openCollection = db.collection.bind(db);
    db.collection = ((name, { writeConcern, ...options } = {}) => {
      const collection = openCollection(
        name,
        dropsWriteConcern ? options : { ...options, writeConcern: writeConcern! },
      );
      return Object.defineProperty(collection, 'timeoutMS', { value: 5_000 });
    }) as typeof db.collection;
    return { db: () => db };
  }

  async function start(applicationClient: MongodbClient): Promise<void> {
    const backend = mongodb({ client: applicationClient });
    try {
      await backend.ping();
    } finally {
      await backend.close?.();
    }
  }

  it('is refused if the driver drops the write concern, as 6.11.0 to 6.13.0 do (imitated)', async () => {
    await expect(start(imitateDriver(true))).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      transient: false,
      message: expect.stringMatching(/discards the write concern.*6\.13\.1/),
    });
  });

  it('causes no warning if the driver keeps the write concern', async () => {
    await start(imitateDriver(false));
    expect(warnings).toEqual([]);
  });
});
