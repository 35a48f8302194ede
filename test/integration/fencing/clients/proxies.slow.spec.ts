import { DataSource } from 'typeorm';
import * as typeorm from '../../../../lib/backends/typeorm/index.js';
import { fencedTransaction } from '../../../../lib/fencing/index.js';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { openClient } from '../../../support/fencing/open-client.mjs';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { IS_FULL_RUN } from '../../../support/rounds.js';
import { startPgBouncer } from '../../../support/servers/pg-bouncer.js';
import { startPgpool } from '../../../support/servers/pgpool.js';

const WITHDRAW = 'UPDATE accounts SET balance = balance - 1 WHERE id = 1';

/** Withdraws twice with a pool and twice with TypeORM. Returns for each check whether its message also had BEGIN. */
async function listSharedBegins(url: string, changeReply?: (chunk: Buffer) => void): Promise<boolean[]> {
  const shared: boolean[] = [];
  const recorder = await TcpProxy.start(url);
  recorder.filter((direction, chunk) => {
    if (direction === 'toClient') changeReply?.(chunk);
    else if (chunk.includes('INSERT INTO')) shared.push(/BEGIN;|START TRANSACTION/.test(chunk.toString()));
    return chunk;
  });
  const source = await new DataSource({
    type: url.startsWith('postgres') ? 'postgres' : 'mariadb',
    url: recorder.url,
  }).initialize();
  const { transactions, close } = await openClient('the plain driver', recorder.url, 1);
  try {
    const lease = await createLocker().acquire('key');
    for (let i = 0; i < 2; i++)
      await fencedTransaction(transactions, lease, async (tx) => await transactions.query(tx, WITHDRAW));
    for (let i = 0; i < 2; i++) await typeorm.fencedTransaction(source, lease, (manager) => manager.query(WITHDRAW));
    return shared;
  } finally {
    await Promise.all([source.destroy(), close()]);
    await recorder.close();
  }
}

describe('BEGIN on MariaDB', () => {
  const bank = useBank('mariadb');

  it('stays separate behind an imitation of a routing proxy', async () => {
    // Such a proxy puts a connection ID of its own into the greeting, after the server's version.
    const shared = await listSharedBegins(bank.url, (chunk) => {
      if (chunk[3] === 0 && chunk[4] === 10) chunk.writeUInt32LE(1_000_000, chunk.indexOf(0, 5) + 1);
    });
    expect([shared, await bank.balances()]).toEqual([
      [false, false, false, false],
      [96, 100, 100],
    ]);
  });
});

describe('BEGIN on PostgreSQL', () => {
  const bank = useBank('postgres');
  let proxy: { url: string; stop(): Promise<void> };

  afterEach(() => proxy.stop());

  it('stays separate behind PgBouncer', async () => {
    const { port } = new URL(bank.url);
    proxy = await startPgBouncer({ host: '127.0.0.1', port: Number(port), url: bank.url });
    expect([await listSharedBegins(proxy.url), await bank.balances()]).toEqual([
      [false, false, false, false],
      [96, 100, 100],
    ]);
  }, 300_000);

  if (IS_FULL_RUN) {
    it('stays separate behind Pgpool-II', async () => {
      proxy = await startPgpool(bank.url);
      expect([await listSharedBegins(proxy.url), await bank.balances()]).toEqual([
        [false, false, false, false],
        [96, 100, 100],
      ]);
    }, 300_000);
  }
});
