import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { Test } from '@nestjs/testing';
import driver, { type Client, type ClientOptions } from 'cassandra-driver';
import { createCassandraAdapter } from '../../../../lib/backends/cassandra/cassandra.options.js';
import { cassandra, type CassandraLockOptions } from '../../../../lib/backends/cassandra/index.js';
import type { SwapRequest } from '../../../../lib/backends/compare-and-swap/index.js';
import { LockModule, LockService } from '../../../../lib/index.js';
import { createCassandraClient } from '../../../support/clients/with-cassandra.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const { consistencies } = driver.types;
const DAY_MS = 24 * 60 * 60_000;

const newTable = (): string => `t_${randomUUID().slice(0, 8)}`;
const newRecord = (changes: Partial<SwapRequest> = {}): SwapRequest => ({
  ...{
    id: `lock:${randomUUID()}`,
    expectedVersion: undefined,
    version: randomUUID(),
    text: `it's "text"`,
    ttlMs: DAY_MS,
  },
  ...changes,
});

let server: Server;
let admin: Client;
const cleanups: (() => Promise<unknown>)[] = [];

beforeAll(async () => {
  server = await startServer('cassandra');
  admin = createCassandraClient(server.url);
}, 300_000);

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

afterAll(async () => {
  await admin.shutdown();
  await server.stop();
});

async function prepareAdapter(options: CassandraLockOptions = {}) {
  const source = options.client ? {} : { url: server.url };
  const adapter = createCassandraAdapter({ ...source, createTable: true, ...options }, driver);
  cleanups.push(() => adapter.close());
  await adapter.prepare();
  return adapter;
}

function createClient(options: ClientOptions = {}): Client {
  const client = createCassandraClient(server.url, options);
  cleanups.push(() => client.shutdown());
  return client;
}

describe('the Cassandra adapter', () => {
  it("returns the server's time for a missing record", async () => {
    const { record, now } = await (await prepareAdapter()).read('lock:missing');
    expect(record).toBeUndefined();
    expect(Math.abs(now - Date.now())).toBeLessThan(60_000);
  });

  it("stamps each write with the server's time, and returns the current record after a conflict", async () => {
    const adapter = await prepareAdapter();
    const first = newRecord();
    const second = newRecord({ id: first.id, expectedVersion: first.version });
    expect(await adapter.swap(second)).toEqual({ outcome: 'conflict' });
    expect(await adapter.swap(first)).toEqual({ outcome: 'applied' });
    const before = await adapter.read(first.id);
    expect(await adapter.swap(second)).toEqual({ outcome: 'applied' });

    const { record, now } = await adapter.read(first.id);
    expect(record).toMatchObject({ version: second.version, text: second.text });
    expect(record?.writtenAt).toBeGreaterThanOrEqual(before.now);
    expect(record?.writtenAt).toBeLessThanOrEqual(now);
    expect(await adapter.swap(first)).toEqual({ outcome: 'conflict', current: record });
  });

  it.each([
    [1, 2],
    [60_001, 62],
    [undefined, 0],
    [20 * 365 * DAY_MS, 0],
  ])('sends a TTL of %p ms as %p s, where 0 means for ever', async (ttlMs, seconds) => {
    const client = createClient();
    const adapter = await prepareAdapter({ client });
    const execute = jest.spyOn(client, 'execute');
    expect(await adapter.swap(newRecord({ ttlMs }))).toEqual({ outcome: 'applied' });
    expect(execute.mock.calls[0]).toContainEqual(expect.arrayContaining([seconds]));
  });

  it('creates a record again after its TTL, even if its first write had no TTL', async () => {
    const adapter = await prepareAdapter();
    const { id, version } = newRecord();
    await adapter.swap(newRecord({ id, version, ttlMs: undefined }));
    await adapter.swap(newRecord({ id, expectedVersion: version, ttlMs: 1 }));
    await pollUntil('the record is removed', async () => (await adapter.read(id)).record === undefined);
    expect((await admin.execute('SELECT id FROM nestjs_locked WHERE id = ?', [id])).rows).toEqual([]);
    expect(await adapter.swap(newRecord({ id }))).toEqual({ outcome: 'applied' });
  });

  it.each([
    [undefined, consistencies.serial, consistencies.quorum],
    ['LOCAL_SERIAL', consistencies.localSerial, consistencies.localQuorum],
  ] as const)("ignores the client's defaults with serialConsistency %p", async (serialConsistency, serial, quorum) => {
    const sent: unknown[] = [];
    const requestTracker = new driver.tracker.RequestLogger({ slowThreshold: 60_000 });
    jest.spyOn(requestTracker, 'onSuccess').mockImplementation((_host, _query, _parameters, options) => {
      sent.push([
        options.getConsistency(),
        options.isIdempotent(),
        options.getRetryPolicy(),
        options.getSerialConsistency(),
      ]);
    });
    const defaults = {
      consistency: consistencies.one,
      serialConsistency: consistencies.localSerial,
      isIdempotent: true,
    };
    const client = createClient({ requestTracker, queryOptions: defaults });
    const adapter = await prepareAdapter({ client, serialConsistency });
    await adapter.read('lock:missing');
    await adapter.swap(newRecord());

    const noRetry: unknown = expect.any(driver.policies.retry.FallthroughRetryPolicy);
    expect(sent.slice(-2)).toEqual([
      [quorum, false, noRetry, expect.anything()],
      [quorum, false, noRetry, serial],
    ]);
  });

  it.each([
    ['applied', true],
    ['unknown', false],
  ])('resolves an imitated write timeout as %s with a serial read', async (outcome, isSent) => {
    const client = createClient();
    const adapter = await prepareAdapter({ client });
    const target = client as { execute(...args: unknown[]): Promise<unknown> };
    const send = target.execute.bind(client);
    const timeOut = async (...args: unknown[]): Promise<never> => {
      if (isSent) await send(...args);
      throw new driver.errors.ResponseError(driver.types.responseErrorCodes.writeTimeout, 'Timed out');
    };
    const execute = jest.spyOn(target, 'execute').mockImplementationOnce(timeOut);

    expect(await adapter.swap(newRecord())).toMatchObject({ outcome });
    expect(execute.mock.calls.slice(1)).toEqual([
      [
        expect.stringMatching(/^SELECT/),
        expect.anything(),
        expect.objectContaining({ consistency: consistencies.serial }),
      ],
    ]);
  });

  it('works with a client that maps bigint and varint to BigInt', async () => {
    const client = createClient({ encoding: { useBigIntAsLong: true, useBigIntAsVarint: true } });
    const adapter = await prepareAdapter({ client });
    const request = newRecord();
    await adapter.swap(request);
    expect((await adapter.read(request.id)).record).toMatchObject({ writtenAt: expect.any(Number) });
  });
});

describe('the startup check', () => {
  it('reports a missing table, and creates it only with createTable', async () => {
    const table = `Mixed_${newTable()}`;
    await expect(prepareAdapter({ table, createTable: undefined })).rejects.toMatchObject({
      unprepared: true,
      message: expect.stringContaining(`."${table}" does not exist. Set \`createTable: true\``),
    });
    await prepareAdapter({ table });
    expect((await admin.execute(`SELECT id FROM "${table}"`)).rows).toEqual([]);
  });

  it('creates an empty table again after it was dropped', async () => {
    const [table, request] = [newTable(), newRecord()];
    await (await prepareAdapter({ table })).swap(request);
    await admin.execute(`DROP TABLE ${table}`);
    expect(await (await prepareAdapter({ table })).swap(request)).toEqual({ outcome: 'applied' });
  });

  it('reports a missing keyspace, even with createTable', async () => {
    await expect(prepareAdapter({ keyspace: 'missing' })).rejects.toMatchObject({
      unprepared: true,
      message: expect.stringContaining('CREATE KEYSPACE'),
    });
  });

  it('reports a table with other columns', async () => {
    const table = newTable();
    await admin.execute(`CREATE TABLE ${table} (id text PRIMARY KEY, owner text)`);
    await expect(prepareAdapter({ table })).rejects.toMatchObject({
      ...{ outcome: 'not-applied', transient: false, unprepared: false },
      message: expect.stringContaining('Compare the table with lockTableCql()'),
    });
  });

  it('reports an unknown data centre, and names the existing ones', async () => {
    const dataCentre = (await admin.execute('SELECT data_center FROM system.local')).first()['data_center'] as string;
    await expect(prepareAdapter({ localDataCenter: 'moon' })).rejects.toMatchObject({
      ...{ outcome: 'not-applied', transient: false },
      message: expect.stringContaining(`[${dataCentre}]`),
    });
    await prepareAdapter({ localDataCenter: dataCentre, serialConsistency: 'LOCAL_SERIAL' });
  });
});

describe('LockModule with Cassandra', () => {
  async function startApp(backend: Parameters<typeof LockModule.forRoot>[0]['backend']) {
    const app = await Test.createTestingModule({ imports: [LockModule.forRoot({ backend })] }).compile();
    return await app.init();
  }

  it('shares locks between a URL and an existing client, and leaves that client open', async () => {
    const key = randomUUID();
    const client = createClient();
    const withUrl = await startApp(`${server.url}?createTable=true`);
    cleanups.push(() => withUrl.close());
    const withClient = await startApp(cassandra({ client }));

    await withUrl.get(LockService).using(key, async () => {
      await expect(withClient.get(LockService).acquire(key, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    });
    await withClient.get(LockService).using(key, { wait: 0 }, () => undefined);
    await withClient.close();
    expect((await client.execute('SELECT key FROM system.local')).rows).toHaveLength(1);
  });
});
