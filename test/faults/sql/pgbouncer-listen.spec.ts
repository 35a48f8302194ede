import { setTimeout as pause } from 'node:timers/promises';
import { withSql } from '../../support/clients/with-sql.js';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { type PgBouncer, startPgBouncer } from '../../support/servers/pg-bouncer.js';
import { pollUntil } from '../../support/timing/poll-until.js';

/** Longer than the delay before a fourth attempt, which would be at most 1,250 ms. */
const NEXT_ATTEMPT_MS = 1_500;

describe('postgres: LISTEN behind PgBouncer in transaction mode', () => {
  let fixture: SqlFixture;
  let bouncer: PgBouncer;
  let proxy: TcpProxy;

  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
    // With one server connection, the test can see what LISTEN has left on it.
    bouncer = await startPgBouncer(fixture.server, { config: { default_pool_size: '1' } });
    proxy = await TcpProxy.start(bouncer.url);
  }, 120_000);

  afterAll(async () => {
    await proxy.close();
    await bouncer.stop();
    await fixture.stop();
  });

  it('stops after three attempts, warns once, leaves no subscription behind, and still hands over the key', async () => {
    let attempts = 0;
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' && /(?<!UN)LISTEN "/.test(chunk.toString())) attempts++;
      return chunk;
    });
    const warnings: string[] = [];
    const waiter = fixture.locker({ url: proxy.url, onWarning: (message) => warnings.push(message) });
    const lease = await fixture.locker().acquire('order');
    const waiting = waiter.using('order', { wait: '1m' }, () => 'acquired');
    await pollUntil('the waiter gives up or tries again', () => Promise.resolve(warnings.length > 0 || attempts > 3));
    await pause(NEXT_ATTEMPT_MS);
    await lease.release();

    expect(await waiting).toBe('acquired');
    expect(attempts).toBe(3);
    expect(warnings).toEqual([expect.stringMatching(/pooler in transaction mode.*`listen`/)]);
    expect(await withSql(bouncer.url, (query) => query('SELECT pg_listening_channels()'))).toEqual([]);
  }, 30_000);
});
