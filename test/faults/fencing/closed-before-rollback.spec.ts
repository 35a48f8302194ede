// A transaction rolls back before its process has noticed that PostgreSQL has closed the idle connection.
import { execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { fencedTransaction } from 'nestjs-locked/fencing';
import * as typeorm from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import type { Lease } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { listClients, useBank } from '../../support/fencing/bank.fixture.js';
import { acquireOlderAndNewer, createLocker } from '../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../support/fencing/open-client.mjs';
import { halfInQuickRun } from '../../support/rounds.js';

// Knex and Sequelize print a message when they lose a connection.
allowWarnings(/^Connection Error: /, /^Rolling back transaction .* failed/);

type Transactions = OpenClient['transactions'];

const IDLE_TIMEOUT_MS = 2_500;
const SLEEP_FOR_HALF = `SELECT pg_sleep(${IDLE_TIMEOUT_MS / 2 / 1_000})`;
const declined = new Error('declined');

const bank = useBank('postgres');

function pauseUntilClosed(): void {
  const args = ['test/faults/fencing/wait-until-closed.child.mjs', bank.adminUrl];
  execFileSync(process.execPath, args, { timeout: 20_000 });
}

/** The lease stays held, so only the server's timeout ends the transaction. */
function withIdleTimeout(lease: Lease, ms = IDLE_TIMEOUT_MS): Lease {
  return Object.defineProperty(lease, 'lengthMs', { value: ms });
}

/** Opens a client with a single connection for each test of the enclosing block. */
function useClient(name: string) {
  let client: OpenClient;
  beforeEach(async () => {
    client = await openClient(name, bank.url, 1);
  });
  afterEach(() => client.close());
  return () => client;
}

/** Starts a call on another key at the event `begun`, so that it waits for the connection. */
async function queueCall(client: OpenClient, events: EventEmitter): Promise<string> {
  await once(events, 'begun');
  const lease = await createLocker().acquire('waiting');
  return await fencedTransaction(client.transactions, lease, () => client.write(2, 0)).then(() => 'committed', String);
}

describe.each(halfInQuickRun(1, listClients('postgres')))('with %s', (name) => {
  const getClient = useClient(name);

  it('the next call gets a working connection after a paused method has thrown', async () => {
    const client = getClient();
    const events = new EventEmitter();
    const waiting = queueCall(client, events);
    const lease = withIdleTimeout(await createLocker().acquire('paused'));
    const paused = fencedTransaction(client.transactions, lease, async (tx) => {
      await client.write(1, 0);
      events.emit('begun');
      await client.transactions.query(tx, 'SELECT 1');
      pauseUntilClosed();
      throw declined;
    });
    await expect(paused).rejects.toBe(declined);
    expect(await waiting).toBe('committed');
    expect(await bank.balances()).toEqual([100, 0, 100]);
  });
});

describe('with TypeORM', () => {
  it('the next call gets a working connection after a paused method has thrown', async () => {
    const source = await new DataSource({ type: 'postgres', url: bank.url, poolSize: 1 }).initialize();
    try {
      const [lease, next] = [
        withIdleTimeout(await createLocker().acquire('paused')),
        await createLocker().acquire('waiting'),
      ];
      const events = new EventEmitter();
      const waiting = once(events, 'begun')
        .then(() =>
          typeorm.fencedTransaction(source, next, (tx) => tx.query('UPDATE accounts SET balance = 0 WHERE id = 2')),
        )
        .then(() => 'committed', String);
      const paused = typeorm.fencedTransaction(source, lease, async (tx) => {
        events.emit('begun');
        await tx.query('UPDATE accounts SET balance = 0 WHERE id = 1');
        pauseUntilClosed();
        throw declined;
      });
      await expect(paused).rejects.toBe(declined);
      expect([await waiting, await bank.balances()]).toEqual(['committed', [100, 0, 100]]);
    } finally {
      await source.destroy();
    }
  });
});

describe('with a replaced `query` method', () => {
  const getClient = useClient('Knex');

  it('the next call gets a working connection after a paused fencing check has failed', async () => {
    const client = getClient();
    const { older, newer } = await acquireOlderAndNewer('stale');
    await fencedTransaction(client.transactions, newer, () => client.read(1));
    const events = new EventEmitter();
    const waiting = queueCall(client, events);
    const query: Transactions['query'] = async (tx, sql) => {
      events.emit('begun');
      const result = await client.transactions.query(tx, sql);
      pauseUntilClosed();
      return result;
    };
    const paused = fencedTransaction({ ...client.transactions, query }, withIdleTimeout(older), () => client.read(1));
    await expect(paused).rejects.toMatchObject({ code: 'LOCK_STALE_TOKEN' });
    expect(await waiting).toBe('committed');
  });

  it('a COMMIT from an outside listener is refused while a long transaction is failing', async () => {
    const client = getClient();
    const events = new EventEmitter();
    const committing = once(events, 'failing').then(([tx]) => client.transactions.query(tx as object, 'COMMIT'));
    const query: Transactions['query'] = async (tx, sql) => {
      if (sql === 'SELECT 1' && events.emit('failing', tx)) await Promise.allSettled([committing]);
      return await client.transactions.query(tx, sql);
    };
    const lease = withIdleTimeout(await createLocker().acquire('failing'));
    const failing = fencedTransaction({ ...client.transactions, query }, lease, async (tx) => {
      await client.write(1, 0);
      await client.transactions.query(tx, SLEEP_FOR_HALF);
      throw declined;
    });
    await expect(failing).rejects.toBe(declined);
    expect(await bank.balances()).toEqual([100, 100, 100]);
    await expect(committing).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });

  /** Fails a transaction after `lastStatement`, and returns the later statements. They get no reply, which imitates a lost one. */
  async function listStatementsAfter(lastStatement: string, idleTimeoutMs: number): Promise<string[]> {
    const { transactions } = getClient();
    let later: string[] | undefined;
    const query: Transactions['query'] = (tx, sql) =>
      later?.push(sql) ? new Promise(() => undefined) : transactions.query(tx, sql);
    const lease = withIdleTimeout(await createLocker().acquire('failing'), idleTimeoutMs);
    const failing = fencedTransaction({ ...transactions, query }, lease, async (tx) => {
      await transactions.query(tx, lastStatement);
      later = [];
      throw declined;
    });
    await expect(failing).rejects.toBe(declined);
    return later!;
  }

  it('a short transaction rolls back without another statement', async () => {
    expect(await listStatementsAfter('SELECT 1', 30_000)).toEqual([]);
  });

  it('a long transaction rolls back even if the extra `SELECT 1` gets no reply', async () => {
    expect(await listStatementsAfter(SLEEP_FOR_HALF, IDLE_TIMEOUT_MS)).toEqual(['SELECT 1']);
  });
});
