import { inspect } from 'node:util';
import { jest } from '@jest/globals';
import { Test } from '@nestjs/testing';
import { type Db, MongoClient } from 'mongodb';
import { mongodb } from '../../../../lib/backends/mongodb/index.js';
import type { LockBackend } from '../../../../lib/core/index.js';
import { LockModule, LockService } from '../../../../lib/index.js';
import { MongodbServer } from '../../../support/servers/mongodb-server.js';

const PASSWORD = 'hunter2';

describe('the startup checks of the MongoDB backend', () => {
  let server: MongodbServer;
  let admin: MongoClient;
  let db: Db;
  let users = 0;
  const warnings: string[] = [];

  beforeAll(async () => {
    server = await MongodbServer.start();
    admin = new MongoClient(server.adminUrl);
    db = admin.db();
    jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push((warning as Error).message));
  }, 300_000);

  afterEach(async () => {
    warnings.length = 0;
    await db.collection('nestjs_locked').drop();
  });

  afterAll(async () => {
    jest.restoreAllMocks();
    await admin.close();
    await server.stop();
  });

  /** Returns the URL of a new user who may perform only these actions on the lock collection. */
  async function createUser(actions: readonly string[]): Promise<string> {
    const user = `user${++users}`;
    const privileges = [{ resource: { db: db.databaseName, collection: 'nestjs_locked' }, actions }];
    await db.command({ createRole: user, privileges, roles: [] });
    await db.command({ createUser: user, pwd: PASSWORD, roles: [user] });
    return server.urlOf({ user, password: PASSWORD });
  }

  /** Starts a strict application, takes a lock, and stops the application. */
  async function boot(backend: string | LockBackend): Promise<string> {
    const app = await Test.createTestingModule({ imports: [LockModule.forRoot({ backend, strict: true })] }).compile();
    await app.init();
    try {
      return await app.get(LockService).using('key', (lease) => lease.backend);
    } finally {
      await app.close();
    }
  }

  async function expectStartupError(backend: string | LockBackend, message: string): Promise<void> {
    const starting = Test.createTestingModule({ imports: [LockModule.forRoot({ backend, strict: true })] }).compile();
    const error: unknown = await starting.then(
      (app) => app.close(),
      (caught: unknown) => caught,
    );
    expect(error).toMatchObject({ code: 'LOCK_BACKEND', message: expect.stringContaining(message) });
    expect(inspect(error, { depth: Infinity, showHidden: true })).not.toMatch(/hunter2|secret/);
  }

  it('creates the collection and its TTL index with the documented privileges', async () => {
    expect(await boot(await createUser(['find', 'insert', 'update', 'createIndex']))).toBe('mongodb');
    expect(await db.collection('nestjs_locked').indexes()).toContainEqual(
      expect.objectContaining({ key: { purgeAt: 1 }, expireAfterSeconds: 0 }),
    );
    expect(warnings).toEqual([]);
  });

  it('warns if it may not create the TTL index, until an administrator has created it', async () => {
    const url = await createUser(['find', 'insert', 'update']);
    expect(await boot(url)).toBe('mongodb');
    expect(warnings).toEqual([expect.stringContaining('createIndex({ purgeAt: 1 }, { expireAfterSeconds: 0 })')]);
    await db.collection('nestjs_locked').createIndexes([{ key: { purgeAt: 1 }, expireAfterSeconds: 0 }]);
    await boot(url);
    expect(warnings).toHaveLength(1);
  });

  it.each(['find', 'insert', 'update'])('fails without the action %s', async (missing) => {
    const url = await createUser(['find', 'insert', 'update', 'createIndex'].filter((action) => action !== missing));
    await expectStartupError(url, 'Grant the actions find, insert and update');
  });

  it('fails with a wrong password, and without credentials', async () => {
    await expectStartupError(server.urlOf({ user: 'locker', password: PASSWORD }), 'rejected the credentials');
    await expectStartupError(`mongodb://${server.address}/locked`, 'no credentials were given');
  });

  it.each([
    ['ignores case', { locale: 'en', strength: 2 }],
    ["treats '01' and '1' as equal", { locale: 'en', numericOrdering: true }],
  ])('fails on a collection whose collation %s', async (_, collation) => {
    await db.createCollection('nestjs_locked', { collation });
    await expectStartupError(server.url, 'has a default collation');
    await expectStartupError(server.url, 'Stop the processes that use it first');
  });

  it('fails on a server that refuses update pipelines (imitated by a fail point)', async () => {
    const data = { failCommands: ['findAndModify'], errorCode: 14 };
    await admin.db('admin').command({ configureFailPoint: 'failCommand', mode: { times: 1 }, data });
    await expectStartupError(server.url, 'Use MongoDB 4.4 or later');
  });

  it('connects once the server is back, if it was down at first', async () => {
    await server.kill();
    const backend = mongodb({ url: `${server.url}?serverSelectionTimeoutMS=500` });
    try {
      await expect(backend.ping()).rejects.toMatchObject({ code: 'LOCK_BACKEND', transient: true });
    } finally {
      await server.restart('kept');
    }
    expect(await boot(backend)).toBe('mongodb');
  }, 120_000);
});
