import { Pool } from 'pg';
import * as typeorm from '../../../../lib/backends/typeorm/index.js';
import type { Lease } from '../../../../lib/core/index.js';
import { fencedTransaction, pgTransactions } from '../../../../lib/fencing/index.js';
import { createLocker, FencingFixture } from '../../../support/fencing/fencing.fixture.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

describe('behind a proxy that translates ports, PostgreSQL logs no error', () => {
  let fixture: FencingFixture;
  let proxy: TcpProxy;
  let close: () => Promise<void>;

  async function expectNoError(transact: (lease: Lease) => Promise<unknown>): Promise<void> {
    let log = '';
    fixture.server!.onLog((text) => (log += text));
    for (let i = 0; i < 2; i++) await createLocker().using('key', transact);
    // The log is written in the background, so a deliberate error marks its end.
    await expect(fixture.server!.administer((query) => query('SELECT marker'))).rejects.toThrow('marker');
    await pollUntil('the marker is logged', async () => log.includes('marker'));
    expect(log.match(/(ERROR|WARNING):.*/g)).toEqual([expect.stringContaining('marker')]);
  }

  beforeAll(async () => {
    fixture = await FencingFixture.start('postgres');
    proxy = await TcpProxy.start(fixture.url);
  }, 120_000);
  afterEach(async () => {
    await close();
    // pool.end() does not wait for its sockets.
    await pollUntil('the connections are closed', async () => proxy.closedCount === proxy.acceptedCount);
  });
  afterAll(() => fixture.stop().then(() => proxy.close()));

  it('with TypeORM', async () => {
    const source = await fixture.open({ url: proxy.url });
    close = () => source.destroy();
    await expectNoError((lease) => typeorm.fencedTransaction(source, lease, (tx) => tx.query('SELECT 1')));
  });

  it('with a registered pool', async () => {
    const pool = new Pool({ connectionString: proxy.url });
    const transactions = pgTransactions(pool);
    close = () => pool.end();
    await expectNoError((lease) => fencedTransaction(transactions, lease, (tx) => tx.query('SELECT 1')));
  });
});
