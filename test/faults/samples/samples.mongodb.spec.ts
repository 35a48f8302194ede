import type { Results } from '../../../sample-app/demos/jobs/result.js';
import { findAndFreeHungLock } from '../../support/cli/free-hung-lock.js';
import { runCli } from '../../support/cli/cli-process.js';
import { SALE_TEST_TIMEOUT_MS, SMALL_SALE_ARGS, useSale } from '../../support/processes/sale.fixture.js';
import { startMongodb } from '../../support/servers/mongodb-server.js';
import type { Server } from '../../support/servers/start-server.js';

describe('npm start -- --lock mongodb://…', () => {
  const { sale: npmStart, saleInTime } = useSale();
  let server: Server;

  beforeAll(async () => {
    server = await startMongodb();
  }, 300_000);

  afterAll(() => server.stop());

  it(
    'sells exactly the stock',
    async () => {
      const result = await saleInTime(...SMALL_SALE_ARGS, '--lock', server.url);
      expect(result.runs()[1]).toMatchObject({ mode: 'locked', sold: 30, left: 0, oversold: 0 });
      expect(result.code).toBe(0);
    },
    SALE_TEST_TIMEOUT_MS,
  );

  it(
    'neither loses nor repeats a tick of the jobs demo, despite a kill and a pause',
    async () => {
      const { code, stdout, stderr } = await npmStart('jobs', '--ticks', '4', '--json', '--lock', server.url);
      // On failure, the diff shows the demo's output.
      expect(code === 0 ? '' : stdout + stderr).toBe('');
      const { once } = JSON.parse(stdout) as Results;
      expect(once).toMatchObject({ ticks: 4, lost: 0, repeated: 0 });
      expect(once.doneOnce).toBeGreaterThan(0);
    },
    SALE_TEST_TIMEOUT_MS,
  );

  it('works with the command line', async () => {
    await findAndFreeHungLock(server.url);
    const env = { LOCK_URL: server.url };
    expect(await runCli(['doctor'], env)).toMatchObject({ code: 0, stdout: expect.stringContaining('majority') });
    expect(await runCli(['run', 'migrate', '--', 'echo', 'done'], env)).toMatchObject({ code: 0, stdout: 'done\n' });
  }, 120_000);
});
