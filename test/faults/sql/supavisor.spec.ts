import { typeorm } from '../../../lib/backends/typeorm/index.js';
import { SqlStage } from '../../support/stages/sql.stage.js';
import { SupavisorStandIn } from '../../support/servers/supavisor-stand-in.js';

const PASSING = [
  '(EMAXCONN) max client connections reached, limit: 200',
  '(EMAXCONNSESSION) max clients reached in session mode - max clients are limited to pool_size: 15',
  '(ECIRCUITBREAKER) Unable to establish connection to upstream database',
  '(ECHECKOUTTIMEOUT) unable to check out connection from the pool after 60000ms in Transaction mode',
  // As older versions say it.
  'Max client connections reached',
  'MaxClientsInSessionMode: max clients reached - in Session mode max clients are limited to pool_size',
  'Circuit breaker open: Too many authentication errors',
  'Unable to check out connection from the pool due to timeout',
];

const ENOUGH = 1_000;

describe('postgres: behind the pooler of Supabase, as its stand-in refuses clients', () => {
  let stage: SqlStage;
  let pooler: SupavisorStandIn;

  beforeAll(async () => {
    stage = await SqlStage.start('postgres');
    pooler = await SupavisorStandIn.start(stage.server.url);
  }, 120_000);

  afterAll(async () => {
    await stage.stop();
    await pooler.close();
  });

  /** As an application does it that starts. */
  async function start(): Promise<unknown> {
    const backend = typeorm({ url: pooler.url });
    try {
      await backend.ping();
      return 'started';
    } catch (error) {
      return error;
    } finally {
      await backend.close?.();
    }
  }

  it.each(PASSING)('%s: it is asked again', async (message) => {
    pooler.refuse(message, 2);
    expect(await start()).toBe('started');
  });

  it('who is refused for longer is told that it may pass: no reason not to start', async () => {
    pooler.refuse(PASSING[0]!, ENOUGH);
    const reason = { code: 'LOCK_BACKEND', outcome: 'not-applied', transient: true };
    expect(await start()).toMatchObject({
      ...reason,
      message: expect.stringMatching(/accepts no connection just now/),
    });
  });

  it('what does not pass is told at once', async () => {
    const before = pooler.refused;
    pooler.refuse('(ENOTFOUND) tenant/user postgres.canary not found', ENOUGH);
    expect(await start()).toMatchObject({ code: 'LOCK_BACKEND', transient: false });
    expect(pooler.refused - before).toBe(1);
  });
});
