import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { fatalError } from '../../support/proxy/postgres-error.js';

/** ReadyForQuery, idle. */
const READY = Buffer.from('5a0000000549', 'hex');

/** The error that a server sends when it shuts down. */
const SHUTDOWN_ERROR = fatalError('57P01', 'terminating connection due to administrator command');

describe('postgres: the server terminates connections', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
  }, 120_000);

  afterAll(() => fixture.stop());

  it('F40: retries without crashing when a connection is terminated in the packet that reports it ready', async () => {
    const proxy = await fixture.proxy();
    const locker = fixture.locker(proxy.url);
    await locker.using('warm', () => undefined);
    let terminations = 0;
    proxy.filter((direction, chunk) => {
      // Replies to statements also end with ReadyForQuery, but only a handshake contains the server version.
      const isHandshake = chunk.includes('server_version') && chunk.subarray(-READY.length).equals(READY);
      if (direction === 'toServer' || !isHandshake || terminations === 2) return chunk;
      terminations++;
      return Buffer.concat([chunk, SHUTDOWN_ERROR]);
    });
    const leases = await Promise.all([1, 2, 3, 4].map((n) => locker.acquire(`order:${n}`)));
    expect(terminations).toBe(2);
    for (const lease of leases) expect(await lease.release()).toEqual({ released: true });
  });
});
