import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { FakeSupavisor } from '../../support/servers/fake-supavisor.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

const TRANSIENT_ERRORS = [
  '(EMAXCONN) max client connections reached, limit: 200',
  '(EMAXCONNSESSION) max clients reached in session mode - max clients are limited to pool_size: 15',
  '(ECIRCUITBREAKER) Unable to establish connection to upstream database',
  '(ECHECKOUTTIMEOUT) unable to check out connection from the pool after 60000ms in Transaction mode',
  // The wording of older versions.
  'Max client connections reached',
  'MaxClientsInSessionMode: max clients reached - in Session mode max clients are limited to pool_size',
  'Circuit breaker open: Too many authentication errors',
  'Unable to check out connection from the pool due to timeout',
];

const MANY_REFUSALS = 1_000;

describe('postgres: behind a fake Supavisor (the Supabase pooler) that refuses clients', () => {
  let fixture: SqlFixture;
  let pooler: FakeSupavisor;

  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
    pooler = await FakeSupavisor.start(fixture.server.url);
  }, 120_000);

  afterAll(async () => {
    await fixture.stop();
    await pooler.close();
  });

  /** Runs the startup check, as a starting application does. */
  async function start(): Promise<unknown> {
    const backend = typeormAt({ url: pooler.url });
    try {
      await backend.ping();
      return 'started';
    } catch (error) {
      return error;
    } finally {
      await backend.close?.();
    }
  }

  it.each(TRANSIENT_ERRORS)('retries after: %s', async (message) => {
    pooler.refuse(message, 2);
    expect(await start()).toBe('started');
  });

  it('reports a lasting refusal as transient, so that the application can still start', async () => {
    pooler.refuse(TRANSIENT_ERRORS[0]!, MANY_REFUSALS);
    const expected = { code: 'LOCK_BACKEND', outcome: 'not-applied', transient: true };
    expect(await start()).toMatchObject({
      ...expected,
      message: expect.stringMatching(/is not accepting connections/),
    });
  });

  it('reports a permanent error without retrying', async () => {
    const before = pooler.refused;
    pooler.refuse('(ENOTFOUND) tenant/user postgres.canary not found', MANY_REFUSALS);
    expect(await start()).toMatchObject({ code: 'LOCK_BACKEND', transient: false });
    expect(pooler.refused - before).toBe(1);
  });
});
