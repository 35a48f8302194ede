import { inspect } from 'node:util';
import { MongoClient } from 'mongodb';
import { loadBackend } from '../../../../lib/backends/backend.loader.js';
import { mongodb } from '../../../../lib/backends/mongodb/index.js';
import { openMongodb } from '../../../../lib/backends/mongodb/mongodb.options.js';
import { Locker } from '../../../../lib/core/index.js';
import { createClient } from '../../../../lib/backends/mongodb/mongodb.url.js';

// No test in this file connects or resolves a name.
const URL = 'mongodb://127.0.0.1:1/shop';

describe('the options of the MongoDB backend', () => {
  it.each([
    URL,
    'mongodb://a:b@127.0.0.1:1,127.0.0.1:2/?replicaSet=x',
    'mongodb+srv://a:b@cluster.example.invalid/shop',
  ])('creates a backend for %s', async (url) => {
    const backend = await loadBackend(url);
    expect(backend).toMatchObject({ name: 'mongodb', ownsConnections: true, shares: true });
    await backend.close?.();
  });

  it('leaves the SRV name and its TLS default to the driver', () => {
    const { options } = createClient(MongoClient, 'mongodb+srv://cluster.example.invalid/shop');
    expect(options).toMatchObject({ srvHost: 'cluster.example.invalid', tls: true, dbName: 'shop' });
  });

  it("does not claim to own the application's client", () => {
    expect(mongodb({ client: new MongoClient(URL) }).ownsConnections).toBe(false);
  });

  it('shortens the timeouts of the driver, unless the URL sets them', () => {
    const { options } = createClient(MongoClient, `${URL}?connecttimeoutms=9000&retryWrites=true`);
    expect(options).toMatchObject({ connectTimeoutMS: 9_000, serverSelectionTimeoutMS: 1_500, retryWrites: false });
  });

  it("derives the driver's timeouts from `operationTimeout`", async () => {
    const created: MongoClient[] = [];
    class UnconnectedClient extends MongoClient {
      override connect(): Promise<this> {
        created.push(this);
        return Promise.reject(new Error('This test does not connect.'));
      }
    }
    const locker = new Locker(openMongodb({ url: ` ${URL}\r` }, UnconnectedClient), { operationTimeout: '10s' });
    await expect(locker.ping()).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
    await locker.close();
    expect(created[0]?.options).toMatchObject({
      connectTimeoutMS: 25_000,
      serverSelectionTimeoutMS: 7_500,
      socketTimeoutMS: 25_000,
    });
  });

  it('rejects an unknown parameter of the URL', () => {
    expect(() => mongodb({ url: `${URL}?replicaSt=x` })).toThrow('knows every parameter');
  });

  it.each([
    'mongodb:hunter2',
    'mongodb://alice:hunter2@',
    'mongodb://alice:hunter2',
    'mongodb://alice:hunter2@127.0.0.1:99999',
    'mongodb://alice:%ZZhunter2@127.0.0.1',
    'mongodb://alice:a/hunter2@127.0.0.1',
    'mongodb://alice:1/x?hunter=2&b=%40127.0.0.1',
    'mongodb://127.0.0.1/?authMechanism=hunter2',
    'mongodb+srv://alice:hunter2@cluster.example.invalid:27017',
    'mongodb+srv://alice:hunter2@one.example.invalid,two.example.invalid',
  ])('rejects %s without exposing the password', async (url) => {
    const error: unknown = await loadBackend(url).catch((caught: unknown) => caught);
    expect(error).toMatchObject({ code: 'LOCK_OPTIONS', option: 'url' });
    expect(inspect(error, { depth: Infinity, showHidden: true })).not.toMatch(/hunter/i);
  });

  it.each<[object, string]>([
    [{}, 'exactly one'],
    [{ url: URL, client: new MongoClient(URL) }, 'exactly one'],
    [{ client: { asPromise: () => undefined } }, 'Pass a Mongoose connection as `connection`'],
    [{ connection: new MongoClient(URL) }, 'Pass a MongoClient as `client`'],
    [{ client: null }, 'must be a MongoClient'],
    [{ url: URL, table: 'locks' }, '`table` is unknown'],
    [{ url: URL, database: 'a.b' }, '`database`'],
    [{ url: URL, collection: 'system.users' }, '`collection`'],
    [{ url: URL, collection: '$cmd' }, '`collection`'],
    [{ url: URL, idleTtl: '1s' }, '`idleTtl`'],
    [{ url: URL, maxPollInterval: '1h' }, '`maxPollInterval`'],
  ])('rejects invalid options (%#)', (options, message) => {
    expect(() => mongodb(options)).toThrow(message);
  });
});
