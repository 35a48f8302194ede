import { randomUUID } from 'node:crypto';
import { type Collection, type Db, MongoClient } from 'mongodb';
import { type Connection, Mongoose, type MongooseOptions } from 'mongoose';
import { memory } from '../../../../../lib/backends/memory/index.js';
import { type Lease, Locker, type LockerOptions } from '../../../../../lib/core/index.js';
import type { Server } from '../../../../support/servers/start-server.js';

export interface Stock {
  _id: string;
  remaining: number;
  fence?: unknown;
}

/** Gives each test of the enclosing `describe` block an empty database with a stock of 10 lamps. */
export function useFencing(start: () => Promise<Server>) {
  let server: Server;
  let client: MongoClient;
  const cleanups: (() => Promise<unknown>)[] = [];

  const createLocker = ({ strict }: Pick<LockerOptions, 'strict'> = {}): Locker => {
    const locker = new Locker(memory({ singleProcess: true }), { strict });
    cleanups.push(() => locker.close({ drain: 0 }));
    return locker;
  };

  const fixture = {
    db: undefined as unknown as Db,
    stock: undefined as unknown as Collection<Stock>,
    createLocker,
    remaining: async () => (await fixture.stock.findOne({ _id: 'lamp' }))?.remaining,

    /**
     * Returns two leases on one key, of which `stale` has the lower token. They come from separate backends, so both
     * believe that they hold the key, like a paused holder and its successor.
     */
    async twoHolders(lease = 10_000): Promise<{ stale: Lease; newer: Lease }> {
      const stale = await createLocker().acquire('sku:lamp', { lease });
      const locker = createLocker();
      for (;;) {
        const newer = await locker.acquire('sku:lamp', { lease });
        if (newer.token > stale.token) return { stale, newer };
        await newer.release();
      }
    },

    /** Opens a connection to the test's database, on a Mongoose instance with these global options. */
    connectMongoose(options: MongooseOptions = {}): Connection {
      const connection = new Mongoose(options).createConnection(server.url, { dbName: fixture.db.databaseName });
      cleanups.push(() => connection.close());
      return connection;
    },
  };

  beforeAll(async () => {
    server = await start();
    client = await new MongoClient(server.url).connect();
  }, 300_000);

  beforeEach(async () => {
    fixture.db = client.db(`fencing-${randomUUID()}`);
    fixture.stock = fixture.db.collection<Stock>('stock');
    await fixture.stock.insertOne({ _id: 'lamp', remaining: 10 });
  });

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0)) await cleanup();
    await fixture.db.dropDatabase();
  });

  afterAll(async () => {
    await client.close();
    await server.stop();
  });

  return fixture;
}
