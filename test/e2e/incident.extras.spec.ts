import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import request from 'supertest';
import type { DashboardState } from '../../lib/nest/dashboard/dashboard.messages.js';
import { type IncidentRun, toIncidentResult } from '../../sample-app/demos/incident/report.js';
import { runArgumentParser } from '../support/processes/command-line.js';
import { flashSale as npmStart, SALE_TIMEOUT_MS, SAMPLE_MAIN } from '../support/processes/flash-sale.js';
import { IS_FULL_RUN } from '../support/rounds.js';
import { pollUntil } from '../support/timing/poll-until.js';

const RESOLVED: IncidentRun = {
  during: [423, 423],
  logsNamingHolder: 2,
  listedHolder: { instance: 'web-1', method: 'PayoutsService.pay', isCorrect: true },
  outcome: 'revoked',
  freedInMs: 500,
  after: [200, 200, 200],
};

describe('npm start -- incident', () => {
  it(
    'names the hung holder in the logs and in the list, revokes it, and serves requests again',
    async () => {
      const { code, stdout, stderr } = await npmStart(tmpdir(), ['incident', '--json']);

      expect(code === 0 ? '' : stdout + stderr).toBe('');
      // A holder that a busy machine delays by 2.5 s confirms too late for the outcome 'revoked'.
      const outcome = expect.stringMatching(/^(revoked|requested)$/);
      expect(JSON.parse(stdout)).toEqual({ runs: [{ ...RESOLVED, outcome, freedInMs: expect.any(Number) }] });
      expect(stderr).toMatch(/web-1 log +The lock "shop:account:a"[^]+reason:\s+forced/);
    },
    SALE_TIMEOUT_MS,
  );

  it.each<Partial<IncidentRun>>([
    { during: [423, 200] },
    { logsNamingHolder: 1 },
    { listedHolder: { ...RESOLVED.listedHolder, isCorrect: false } },
    { freedInMs: undefined },
    { after: [200, 423, 200] },
  ])('fails with %p', (change) => {
    expect([RESOLVED, { ...RESOLVED, ...change }].map((run) => toIncidentResult(run, false).passed)).toEqual([
      true,
      false,
    ]);
  });

  it.each([
    [['--lock', 'memory:'], 'a different --lock'],
    [['--dashboard', '--json'], 'cannot be used with'],
  ])('rejects %j', (args, hint) => {
    expect(runArgumentParser(['incident', ...args])).toMatchObject({ code: 2, stderr: expect.stringContaining(hint) });
  });

  if (IS_FULL_RUN) {
    it(
      'repeats the incident with --dashboard, and lets a user with the password resolve it',
      async () => {
        const demo = spawn(process.execPath, [SAMPLE_MAIN, 'incident', '--dashboard']);
        const exited = once(demo, 'exit');
        let output = '';
        for (const stream of [demo.stdout, demo.stderr]) stream.on('data', (text) => (output += String(text)));
        const untilPrinted = (pattern: RegExp) =>
          pollUntil(`the demo prints ${pattern.source}`, async () => pattern.test(output), SALE_TIMEOUT_MS / 2);
        try {
          await untilPrinted(/password[^]+423 Locked/);
          const [, url = '', password = ''] =
            /(http:\/\/127\.0\.0\.1:\d+)\/locks[^]+password +(\S+)/.exec(output) ?? [];
          await request(url)
            .get('/locks')
            .auth('admin', 'wrong')
            .expect(401)
            .expect('WWW-Authenticate', /^Basic/);
          const response = await request(url).get('/locks/api/state').auth('admin', password).expect(200);
          const { key, holders } = (response.body as DashboardState).locks[0]!;

          const body = { backend: 'default', key, id: holders[0]?.id, reason: 'hangs' };
          await request(url).post('/locks/api/revoke').auth('admin', password).send(body).expect(200);

          await untilPrinted(/password[^]+200 OK/);
        } finally {
          demo.kill('SIGINT');
        }
        expect(await exited).toEqual([130, null]);
      },
      SALE_TIMEOUT_MS,
    );
  }
});
