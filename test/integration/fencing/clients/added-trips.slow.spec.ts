import { setTimeout as sleep } from 'node:timers/promises';
import { createPool, type PoolConnection } from 'mysql2/promise';
import { DataSource } from 'typeorm';
import * as typeorm from '../../../../lib/backends/typeorm/index.js';
import type { LeaseSet } from '../../../../lib/core/index.js';
import { fencedTransaction, mysql2Transactions } from '../../../../lib/fencing/index.js';
import { ENGINES, listClients, useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';

const READ = 'SELECT balance FROM accounts WHERE id = 1';
const WITHDRAW = 'UPDATE accounts SET balance = balance - 1 WHERE id = 1';

/** The first matching row applies. Prisma needs several messages for some statements, so its statements are counted. */
const ADDED_TRIPS = [
  [/plain driver/, { postgres: 0, mariadb: 0, mysql: 3 }],
  [/postgres\.js/, { postgres: 2, mariadb: NaN, mysql: NaN }],
  [/./, { postgres: 1, mariadb: 3, mysql: 7 }],
] as const;

describe.each(ENGINES)('the round trips of a fenced transaction on %s', (engine) => {
  const bank = useBank(engine);
  let proxy: TcpProxy;
  let client: OpenClient;
  let close: () => Promise<unknown>;
  let answered: string[] = [];
  const open = async (name: string): Promise<void> => {
    client = await openClient(name, proxy.url, 1);
    ({ close } = client);
  };
  const query = async (tx: object, sql: string): Promise<unknown> => await client.transactions.query(tx, sql);
  const run = (work: (tx: object) => Promise<unknown>, transactions = client.transactions) =>
    createLocker().using('key', (lease) => fencedTransaction(transactions, lease, work));

  /** Returns the requests that the server has answered by the time that `call` ends. */
  async function record(call: () => PromiseLike<unknown>): Promise<string[]> {
    answered = [];
    await call();
    return [...answered];
  }

  /** Counts for a known key and for ten new keys. On a pool of one, a plain transaction waits for background statements. */
  async function countAdded(
    plain: () => PromiseLike<unknown>,
    fenced: (leases: LeaseSet) => Promise<unknown>,
  ): Promise<number[]> {
    const known = await createLocker().acquire(['known']);
    await fenced(known);
    const added = [];
    for (const leases of [known, await createLocker().acquire(Array.from({ length: 10 }, (_, i) => `new:${i}`))]) {
      await plain();
      const { length } = await record(plain);
      added.push((await record(() => fenced(leases))).length - length);
    }
    return added;
  }

  beforeEach(async () => {
    proxy = await TcpProxy.start(bank.url, { imitatesDirect: true });
    let request = '';
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer') request += chunk.toString();
      else if (request !== '') {
        answered.push(request);
        request = '';
      }
      return chunk;
    });
  });

  afterEach(async () => {
    await close();
    await proxy.close();
  });

  for (const name of listClients(engine)) {
    const added = ADDED_TRIPS.find(([pattern]) => pattern.test(name))![1][engine];
    if (name.includes('Prisma')) {
      it(`do not grow with ten new keys, with ${name}`, async () => {
        await open(name);
        await run(() => Promise.resolve());
        let count = 0;
        const counting = {
          ...client.transactions,
          query: (tx: object, sql: string) => query(tx, sql).finally(() => count++),
        };
        const leases = await createLocker().acquire(Array.from({ length: 10 }, (_, i) => `new:${i}`));
        await fencedTransaction(counting, leases, () => client.write(1, 0));
        expect(count).toBe(engine === 'postgres' ? 3 : 9);
      });
      continue;
    }
    it(`are ${added} more than those of a plain one, with ${name}`, async () => {
      await open(name);
      const { transactions } = client;
      const sell = (tx: object) => query(tx, READ).then(() => query(tx, WITHDRAW));
      expect(
        await countAdded(
          () => transactions.transaction(sell),
          (leases) => fencedTransaction(transactions, leases, sell),
        ),
      ).toEqual([added, added]);
    });
  }

  if (engine !== 'mysql') {
    it('are those of a plain one, with TypeORM', async () => {
      const source = await new DataSource({ type: engine, url: proxy.url, poolSize: 1 }).initialize();
      close = () => source.destroy();
      const sell = (manager: DataSource['manager']) => manager.query(READ).then(() => manager.query(WITHDRAW));
      expect(
        await countAdded(
          () => source.transaction(sell),
          (leases) => typeorm.fencedTransaction(source, leases, sell),
        ),
      ).toEqual([0, 0]);
    });
  }

  it('include a separate BEGIN if the `transaction` method is replaced', async () => {
    await open('the plain driver');
    const replaced: OpenClient['transactions'] = {
      ...client.transactions,
      transaction: (work) => client.transactions.transaction(work),
    };
    await run(() => Promise.resolve(), replaced);
    const [first] = await record(() => run((tx) => query(tx, WITHDRAW), replaced));
    expect(first).toMatch(/(BEGIN.|START TRANSACTION)$/);
  });

  const DOUBTS: Record<string, (tx: object) => Promise<unknown>> = {
    'no statement': () => Promise.resolve(),
    'another kind of statement': (tx) => query(tx, 'SAVEPOINT a').then(() => query(tx, WITHDRAW)),
    'a wait for something else': (tx) => query(tx, WITHDRAW).then(() => sleep(1)),
    'a statement that is still running': (tx) => query(tx, WITHDRAW).then(() => void query(tx, WITHDRAW)),
    ...(engine !== 'postgres' && {
      'a final read': (tx) => query(tx, WITHDRAW).then(() => query(tx, READ)),
      'a caught error': (tx) => query(tx, 'SELECT nonsense').catch(() => query(tx, WITHDRAW)),
      'prepare()': (tx) => (tx as PoolConnection).prepare(READ).then(() => query(tx, WITHDRAW)),
    }),
  };

  it.each(Object.entries(DOUBTS))('include the open check after %s', async (_, work) => {
    await open('the plain driver');
    const requests = await record(() => run(work));
    const check = engine === 'postgres' ? /SAVEPOINT nestjs_locked/ : /^[^;]*FOR UPDATE$/;
    expect(requests.slice(-2)).toEqual([expect.stringMatching(check), expect.stringContaining('COMMIT')]);
  });

  it('include no COMMIT if the lease ends during the last statement', async () => {
    await open('the plain driver');
    const lease = await createLocker().acquire('key');
    const calling = fencedTransaction(client.transactions, lease, (tx) =>
      lease.release().then(() => query(tx, WITHDRAW)),
    );
    await expect(calling).rejects.toMatchObject({ code: 'LOCK_USAGE' });
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  if (engine !== 'postgres') {
    it('include a confirmation on an imitation of the driver `mariadb`, whose batch() is not watched', async () => {
      const pool = createPool({ uri: proxy.url, connectionLimit: 1 });
      close = () => pool.end();
      const getConnection = async () => Object.assign(await pool.getConnection(), { batch: () => undefined });
      const calling = fencedTransaction(
        mysql2Transactions({ getConnection }),
        await createLocker().acquire('key'),
        (tx) => tx.query(WITHDRAW),
      );
      const requests = await record(() => calling);
      expect(requests).toContainEqual(expect.stringMatching(/FROM .nestjs_locked_fences. WHERE resource = X'\w+'$/));
    });

    it('include the reset of the session if the pool does not queue requests', async () => {
      const pool = createPool({ uri: proxy.url, connectionLimit: 1, waitForConnections: false });
      close = () => pool.end();
      const lease = await createLocker().acquire('key');
      for (let i = 0; i < 2; i++) await fencedTransaction(mysql2Transactions(pool), lease, (tx) => tx.query(WITHDRAW));
      expect(await bank.balances()).toEqual([98, 100, 100]);
    });
  }
});
