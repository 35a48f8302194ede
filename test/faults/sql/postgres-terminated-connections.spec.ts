import { SqlStage } from '../../support/stages/sql.stage.js';
import { fatalError } from '../../support/proxy/postgres-error.js';

/** ReadyForQuery, idle. */
const READY = Buffer.from('5a0000000549', 'hex');

/** As a server says it that shuts down. */
const FAREWELL = fatalError('57P01', 'terminating connection due to administrator command');

describe('postgres: farewells', () => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start('postgres');
  }, 120_000);

  afterAll(() => stage.stop());

  it('F40: a connection that is ended in the breath in which it is ready costs an attempt, not the process', async () => {
    const proxy = await stage.proxy();
    const locker = stage.locker(proxy.url);
    await locker.using('warm', () => undefined);
    let farewells = 0;
    proxy.filter((direction, chunk) => {
      // The end of a handshake, which knows its server's version; answers to statements end so, too.
      const isNew = chunk.includes('server_version') && chunk.subarray(-READY.length).equals(READY);
      if (direction === 'toServer' || !isNew || farewells === 2) return chunk;
      farewells++;
      return Buffer.concat([chunk, FAREWELL]);
    });
    const leases = await Promise.all([1, 2, 3, 4].map((n) => locker.acquire(`order:${n}`)));
    expect(farewells).toBe(2);
    for (const lease of leases) expect(await lease.release()).toEqual({ released: true });
  });
});
