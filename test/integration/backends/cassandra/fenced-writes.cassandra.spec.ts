import { randomUUID } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Client } from 'cassandra-driver';
import { cassandra } from '../../../../lib/backends/cassandra/index.js';
import { type Lease, Locker } from '../../../../lib/core/index.js';
import { createCassandraClient } from '../../../support/clients/with-cassandra.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';

type SellOne = (client: Pick<Client, 'execute'>, lease: Lease, sku: string) => Promise<boolean>;

const STOCK = 10;
const REJECTED = 'a newer holder has locked it';

// The tests run the code and the CQL exactly as the page shows them.
const page = await readFile('docs/backends/cassandra.md', 'utf8');
const find = (pattern: RegExp): string => pattern.exec(page)![0];
const recipeFile = resolve('.tmp/cassandra-recipe/sell-one.ts');
await mkdir(resolve(recipeFile, '..'), { recursive: true });
await writeFile(recipeFile, find(/^\/\/ src\/sell-one\.ts$.*?(?=^```)/ms));
const { sellOne } = (await import(recipeFile)) as { sellOne: SellOne };

describe('the recipe for fenced writes in Cassandra', () => {
  let server: Server;
  let client: Client;
  let locks: Locker;
  let sku: string;

  beforeAll(async () => {
    server = await startServer('cassandra');
    client = createCassandraClient(server.url);
    await client.execute(find(/^CREATE TABLE stock .*/m).replace('TABLE', 'TABLE IF NOT EXISTS'));
    const backend = cassandra({ client, createTable: true });
    await backend.ping();
    locks = new Locker(backend, { wait: '25s' });
  }, 300_000);

  beforeEach(async () => {
    sku = randomUUID();
    await client.execute(find(/^INSERT INTO stock .*/m).replace('lamp', sku));
  });

  afterAll(async () => {
    await locks.close();
    await client.shutdown();
    await server.stop();
  });

  const readRemaining = async (): Promise<unknown> =>
    (await client.execute('SELECT remaining FROM stock WHERE sku = ?', [sku], { prepare: true })).first()['remaining'];

  /** Returns a lease that has ended, like that of a holder that was paused. */
  const getStaleLease = (): Promise<Lease> => locks.using(sku, (lease) => lease);

  /** A client that runs `interruption` before it sends the write of step 3. */
  const interruptBeforeWrite = (interruption: () => Promise<unknown>): Pick<Client, 'execute'> => ({
    execute: (async (cql: string, parameters: unknown[], options: object) => {
      if (cql.includes('SET remaining')) await interruption();
      return await client.execute(cql, parameters, options);
    }) as Client['execute'],
  });

  it('sells exactly the stock', async () => {
    const buy = (): Promise<boolean> => locks.using(sku, (lease) => sellOne(client, lease, sku));
    const sales = await Promise.all(Array.from({ length: STOCK + 3 }, buy));
    expect([sales.filter(Boolean).length, await readRemaining()]).toEqual([STOCK, 0]);
  });

  it('lets one holder write several times', async () => {
    await locks.using(sku, async (lease) => [await sellOne(client, lease, sku), await sellOne(client, lease, sku)]);
    expect(await readRemaining()).toBe(STOCK - 2);
  });

  it('rejects a stale holder that starts after a newer one', async () => {
    const stale = await getStaleLease();
    await locks.using(sku, (lease) => sellOne(client, lease, sku));
    await expect(sellOne(client, stale, sku)).rejects.toThrow(REJECTED);
    expect(await readRemaining()).toBe(STOCK - 1);
  });

  it('rejects a holder that was paused between its read and its write', async () => {
    const sellTwo = () =>
      locks.using(sku, async (lease) => [await sellOne(client, lease, sku), await sellOne(client, lease, sku)]);
    await expect(sellOne(interruptBeforeWrite(sellTwo), await getStaleLease(), sku)).rejects.toThrow(REJECTED);
    expect(await readRemaining()).toBe(STOCK - 2);
  });

  it("rejects a stale holder between the newer holder's read and its write", async () => {
    const stale = await getStaleLease();
    const sellWithStaleLease = () => expect(sellOne(client, stale, sku)).rejects.toThrow(REJECTED);
    await locks.using(sku, (lease) => sellOne(interruptBeforeWrite(sellWithStaleLease), lease, sku));
    expect(await readRemaining()).toBe(STOCK - 1);
  });
});
