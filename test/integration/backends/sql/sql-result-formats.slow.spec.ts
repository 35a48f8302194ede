import mysql2 from 'mysql2';
import pg from 'pg';
import { DataSource } from 'typeorm';
import { mysql } from '../../../../lib/backends/sql/mysql/index.js';
import { postgres } from '../../../../lib/backends/sql/postgres/index.js';
import { typeorm } from '../../../../lib/backends/typeorm/index.js';
import { type LockBackend, Locker } from '../../../../lib/core/index.js';
import { createLockTables } from '../../../support/fixtures/sql.fixture.js';
import { type SqlServer, startMariadb, startPostgres } from '../../../support/servers/sql-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { typeormAt } from '../../../support/clients/typeorm-at.js';
import { SPEC_TIMEOUTS } from '../../../support/timing/spec-timeouts.js';

/** Uses every kind of result: startup checks, grants, batches, the queue, shared holders and marks. */
async function expectLocksToWork(name: string, open: () => LockBackend): Promise<void> {
  const options = { ...SPEC_TIMEOUTS, namespace: name };
  const [a, b] = [new Locker(open(), options), new Locker(open(), options)];
  try {
    const reader = await a.acquire('shared', { mode: 'shared' });
    await b.using('shared', { mode: 'shared', wait: 0 }, () => undefined);
    expect(await b.tryAcquire('shared')).toBeUndefined();
    await reader.release();

    const first = await a.acquire('queued');
    const waiting = b.acquire('queued', { wait: '5s' });
    await pollUntil('the second caller waits', () => Promise.resolve(b.counts().waiting === 1));
    await first.release();
    expect((await waiting).token).toBeGreaterThan(first.token);

    await Promise.all(Array.from({ length: 20 }, (_, i) => a.using(`batched ${String(i)}`, () => undefined)));
    expect([await a.once('seed', () => 'first'), await b.once('seed', () => 'second')]).toEqual(['first', undefined]);
  } finally {
    await Promise.all([a.close({ drain: 0 }), b.close({ drain: 0 })]);
  }
}

describe("postgres: the application's type parsers", () => {
  const { builtins, getTypeParser, setTypeParser } = pg.types;
  const originals = new Map(
    Object.values(builtins).map((oid) => [oid, getTypeParser(oid) as (text: string) => unknown]),
  );
  const wrap = (text: string): unknown => ({ text });
  let server: SqlServer;

  beforeAll(async () => {
    server = await startPostgres();
    await createLockTables(server);
  }, 120_000);

  afterEach(() => {
    for (const [oid, parser] of originals) setTypeParser(oid, parser);
    pg.defaults.binary = false;
  });

  afterAll(() => server.stop());

  it('are ignored if they are global and keep booleans as text', async () => {
    setTypeParser(builtins.BOOL, (text) => text);
    await expectLocksToWork('boolean', () => typeormAt({ url: server.url }));
  });

  it('are ignored if they are global and replace every type', async () => {
    for (const oid of originals.keys()) setTypeParser(oid, wrap);
    await expectLocksToWork('global', () => postgres({ url: server.url }));
  });

  it('are ignored if they belong to the pool or to its client class', async () => {
    class Client extends pg.Client {
      constructor(options?: pg.ClientConfig) {
        super(options);
        this.setTypeParser(builtins.BOOL, wrap);
      }
    }
    const options = { connectionString: server.url, Client, types: { getTypeParser: () => wrap } };
    await expectLocksToWork('pool', () => postgres({ pool: new pg.Pool(options) }));
  });

  it('are ignored if results are binary by default', async () => {
    pg.defaults.binary = true;
    await expectLocksToWork('binary', () => postgres({ url: server.url }));
  });
});

describe("mariadb: the application's result format", () => {
  const format = { typeCast: () => 'cast', decimalNumbers: true, namedPlaceholders: true, supportBigNumbers: false };
  let server: SqlServer;

  beforeAll(async () => {
    server = await startMariadb();
    await createLockTables(server);
  }, 120_000);

  afterAll(() => server.stop());

  it('is ignored if it is set on a pool', async () => {
    const options = { uri: server.url, ...format, nestTables: true, rowsAsArray: true };
    await expectLocksToWork('pool', () => mysql({ pool: mysql2.createPool(options) }));
  });

  it('is ignored if it is set on a DataSource', async () => {
    const extra = { ...format, nestTables: true, rowsAsArray: true };
    await expectLocksToWork('typeorm', () =>
      typeorm({ dataSource: new DataSource({ type: 'mariadb', url: server.url, extra }) }),
    );
  });
});
