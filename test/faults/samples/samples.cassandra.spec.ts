import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Results } from '../../../sample-app/demos/jobs/result.js';
import { runCli } from '../../support/cli/cli-process.js';
import { findAndFreeHungLock } from '../../support/cli/free-hung-lock.js';
import { flashSale as npmStart, SALE_TIMEOUT_MS } from '../../support/processes/flash-sale.js';
import { SALE_TEST_TIMEOUT_MS, SMALL_SALE_ARGS, useSale } from '../../support/processes/sale.fixture.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

describe('npm start with --lock cassandra://…', () => {
  const { sale } = useSale();
  let server: Server;
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'cassandra-samples-spec-'));
    server = await startServer('cassandra');
  }, 300_000);

  afterAll(async () => {
    await rm(folder, { recursive: true, force: true });
    await server.stop();
  });

  it(
    'creates the table, and sells exactly the stock although a worker is killed',
    async () => {
      const { code, runs } = await sale(...SMALL_SALE_ARGS, '--once', 'locked', '--kill', '--lock', server.url);
      expect(runs()).toEqual([expect.objectContaining({ mode: 'locked', sold: 30, oversold: 0, duplicates: 0 })]);
      expect(code).toBe(0);
    },
    SALE_TEST_TIMEOUT_MS,
  );

  it(
    'loses and repeats no tick in the jobs demo, although instances are killed and paused',
    async () => {
      const { code, stdout, stderr } = await npmStart(folder, ['jobs', '--ticks', '4', '--json', '--lock', server.url]);
      // On failure, the diff shows the demo's output.
      expect(code === 0 ? '' : stdout + stderr).toBe('');
      const { once } = JSON.parse(stdout) as Results;
      expect(once).toMatchObject({ ticks: 4, lost: 0, repeated: 0 });
      expect(once.takenOver).toBeGreaterThan(0);
    },
    SALE_TIMEOUT_MS + 30_000,
  );

  it('works with the command line', async () => {
    await findAndFreeHungLock(`${server.url}?createTable=true`);
    const env = { LOCK_URL: server.url };
    expect(await runCli(['doctor'], env)).toMatchObject({ code: 0, stdout: expect.stringContaining('commitlog_sync') });
    expect(await runCli(['run', 'migrate', '--', 'echo', 'done'], env)).toMatchObject({ code: 0, stdout: 'done\n' });
    const schema = await runCli(['schema', '--table', 'shop_locks'], env);
    expect(schema).toMatchObject({ code: 0, stdout: expect.stringMatching(/^CREATE TABLE .*"shop_locks"/) });
  }, 120_000);
});
