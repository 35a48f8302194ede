// Incidents of real processes, as an operator sees and resolves them in Chromium. The dashboard is a third process.

import type { Page } from 'playwright-core';
import type { JobOptions } from 'nestjs-locked/core';
import { postgres } from 'nestjs-locked/postgres';
import { redis } from 'nestjs-locked/redis';
import { CommandChild } from '../../../support/processes/command-child.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import type { SqlServer } from '../../../support/servers/sql-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { closeDashboards, startDashboard } from './dashboard.fixture.js';
import { getFigures, getJobStates, getKeys, getSection, newPage, saveScreenshot, useBrowser } from './page.fixture.js';
import { startPostgresWithTables } from './troubled-jobs.js';

/** The commands of worker.child.mjs. */
interface Commands {
  ready(): undefined;
  holdMany(prefix: string, count: number): undefined;
  hang(key: string): undefined;
  wait(key: string): undefined;
  cross(first: string, second: string): undefined;
  proceed(): undefined;
  /** `done`, or the code of the error. */
  outcome(key: string): string;
  lead(key: string): undefined;
  runJob(key: string, work: 'succeed' | 'hang' | 'fail', options?: JobOptions): undefined;
  ring(key: string, work: 'succeed' | 'hang', options?: JobOptions): undefined;
  countRuns(): number;
  register(key: string): undefined;
  scheduleWithoutTimer(key: string): undefined;
  pause(key: string, reason: string): boolean;
  resume(key: string): boolean;
}

const TIMEOUT_MS = 120_000;
/** A killed process keeps its locks until their default lease has expired. */
const EXPIRY_TIMEOUT_MS = 60_000;

useBrowser();

describe.each([
  ['redis', startRedis, (url: string) => redis({ url })],
  ['postgres', startPostgresWithTables, (url: string) => postgres({ url })],
])('on %s, the dashboard', (name, startServer, createBackend) => {
  let server: RedisServer | SqlServer;
  let workers: CommandChild<Commands>[] = [];

  beforeEach(async () => void (server = await startServer()), TIMEOUT_MS);
  afterEach(async () => {
    await Promise.all(workers.map((worker) => worker.stop()));
    workers = [];
    await closeDashboards();
    await server.stop();
  });

  async function startWorker(instance: string): Promise<CommandChild<Commands>> {
    const script = 'test/integration/nest/dashboard/worker.child.mjs';
    const worker = new CommandChild<Commands>(script, [server.url, instance], { name: instance, silent: true });
    workers.push(worker);
    await worker.call('ready');
    return worker;
  }

  async function openDashboard(): Promise<Page> {
    const locks = { backend: createBackend(server.url), namespace: 'shop' };
    const { url } = await startDashboard({ locks, dashboard: { allowRevoke: true } });
    const page = await newPage();
    await page.goto(`${url}/locks`);
    await page.getByText('Live').waitFor();
    return page;
  }

  const untilFigures = (page: Page, figures: string): Promise<void> =>
    pollUntil(`the tiles show ${figures}`, async () => (await getFigures(page)).join(' ') === figures);

  async function confirm(page: Page, reason: string, outcome: string): Promise<void> {
    await page.getByLabel('Reason').fill(reason);
    await page.keyboard.press('Enter');
    await page.getByRole('status').getByText(outcome, { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Close' }).click();
  }

  it(
    'finds and revokes a hung holder, shows a deadlock, and keeps a lost leader, among 400 other locks',
    async () => {
      const [web1, web2] = [await startWorker('web-1'), await startWorker('web-2')];
      await Promise.all([web1.call('holdMany', 'cart:a', 200), web2.call('holdMany', 'cart:b', 200)]);
      await web1.call('hang', 'order:8888');
      await web2.call('wait', 'order:8888');
      await web1.call('lead', 'outbox');
      const page = await openDashboard();

      await untilFigures(page, '401 1 0 0');
      await saveScreenshot(page, `${name}-incident`, false);
      expect(await page.getByRole('main').textContent()).not.toMatch(/unknown holder|incomplete/);
      await page.getByRole('button', { name: 'Waiters' }).click();
      await page.locator(':focus').getByRole('button', { name: 'Revoke shop:order:8888 from web-1' }).click();
      await saveScreenshot(page, `${name}-incident-dialog`, false);
      await confirm(page, 'The call hangs', 'Revoked');
      expect(await web1.call('outcome', 'order:8888')).toBe('LOCK_LOST');
      expect(await web2.call('outcome', 'order:8888')).toBe('done');

      await Promise.all([web1.call('cross', 'account:x', 'account:y'), web2.call('cross', 'account:y', 'account:x')]);
      await Promise.all([web1.call('proceed'), web2.call('proceed')]);
      await untilFigures(page, '402 2 1 0');
      await page.getByRole('button', { name: 'Deadlocks' }).click();
      await saveScreenshot(page, `${name}-deadlock`, false);
      await page.getByRole('button', { name: 'Revoke shop:account:x' }).click();
      await page.getByRole('dialog').getByText('part of a probable deadlock').waitFor();
      await saveScreenshot(page, `${name}-deadlock-dialog`, false);
      await confirm(page, 'A deadlock', 'Revoked');
      expect(await web2.call('outcome', 'account:y')).toBe('done');

      await getSection(page, 'Leaders').getByRole('button', { name: 'Revoke shop:outbox from web-1' }).waitFor();
      await web1.stop();
      await page.getByText('No leader', { exact: true }).waitFor({ timeout: EXPIRY_TIMEOUT_MS });
      await page.reload();
      await page.getByText('No leader', { exact: true }).waitFor();
      await saveScreenshot(page, `${name}-no-leader`, false);
      await web2.call('lead', 'outbox');
      await page.getByRole('button', { name: 'Revoke shop:outbox from web-2' }).waitFor();
      expect(await getKeys(page, 'Leaders')).toEqual(['shop:outbox']);
    },
    TIMEOUT_MS,
  );

  it(
    'tells the states of jobs apart, and pauses and resumes a job',
    async () => {
      const [web1, web2] = [await startWorker('web-1'), await startWorker('web-2')];
      await web1.call('runJob', 'done', 'succeed');
      await web1.call('runJob', 'failing', 'fail');
      await web1.call('runJob', 'running', 'hang');
      await web1.call('runJob', 'late', 'hang', { maxHold: '1s' });
      await web2.call('runJob', 'killed', 'hang');
      const page = await openDashboard();
      await pollUntil('the job runs', async () => (await getJobStates(page))['shop:killed'] === 'Running');

      await web2.stop();
      await page.getByRole('button', { name: 'Pause the job shop:done' }).click();
      await saveScreenshot(page, `${name}-pause-dialog`, false);
      await confirm(page, 'The bank is down', 'Paused');

      await page.getByText('Interrupted', { exact: true }).waitFor({ timeout: EXPIRY_TIMEOUT_MS });
      await saveScreenshot(page, `${name}-jobs`);
      expect(await getJobStates(page)).toEqual({
        'shop:done': 'Paused',
        'shop:failing': 'Failing',
        'shop:running': 'Running',
        'shop:late': 'Hung or late',
        'shop:killed': 'Interrupted',
      });
      const text = await getSection(page, 'Jobs').textContent();
      expect(text).toMatch(
        /on web-1 · .*Last error: RangeError \(E_RECIPIENT\).*ago on web-2.*Reason: The bank is down/,
      );
      expect(text).not.toContain('ann@example.com');

      await page.getByRole('button', { name: 'Resume the job shop:done' }).click();
      await confirm(page, 'The bank is back', 'Resumed');
      await pollUntil('the job is scheduled', async () => (await getJobStates(page))['shop:done'] === 'Scheduled');
    },
    TIMEOUT_MS,
  );

  it(
    'does not end a newer pause than the one in the dialog, and resumes with or without the tick of the pause',
    async () => {
      const [web1, web2] = [await startWorker('web-1'), await startWorker('web-2')];
      const page = await openDashboard();

      for (const key of ['skipped', 'repeated']) {
        await web1.call('register', key);
        await pollUntil('the job is listed', async () => `shop:${key}` in (await getJobStates(page)));
        await web2.call('pause', key, 'The bank is down');
        await web1.call('ring', key, 'succeed');
        await web1.call('outcome', key);
      }

      await web2.call('runJob', 'newer', 'succeed');
      await web2.call('pause', 'newer', 'The bank is down');
      await page.getByRole('button', { name: 'Resume the job shop:newer' }).click();
      await web2.call('resume', 'newer');
      await web2.call('pause', 'newer', 'A migration');
      await confirm(page, 'The bank is back', 'Not resumed');
      await getSection(page, 'Jobs').getByText('A migration').waitFor();

      await page.getByRole('button', { name: 'Resume the job shop:skipped' }).click();
      await page.getByRole('checkbox', { name: 'Skip that run' }).check();
      await saveScreenshot(page, `${name}-resume-dialog`, false);
      await confirm(page, 'The migration has ended', 'Resumed');
      await web1.call('ring', 'skipped', 'succeed');
      expect([await web1.call('outcome', 'skipped'), await web1.call('countRuns')]).toEqual(['done', 0]);

      await page.getByRole('button', { name: 'Resume the job shop:repeated' }).click();
      await confirm(page, 'The bank is back', 'Resumed');
      await pollUntil('the tick has run', async () => (await web1.call('countRuns')) === 1);

      await page.getByRole('button', { name: 'Pause the job shop:skipped' }).click();
      expect(await page.getByRole('checkbox').count()).toBe(0);
    },
    TIMEOUT_MS,
  );

  it(
    'counts no standby as a waiter, and never shows the repeat of a hung run as healthy',
    async () => {
      const [web1, web2] = [await startWorker('web-1'), await startWorker('web-2')];
      const page = await openDashboard();
      await web1.call('runJob', 'export', 'hang', { maxHold: '10s' });
      await web2.call('ring', 'export', 'hang', { maxHold: '10s' });
      // This wait begins later, so the heartbeat that reports it would report the standby too.
      await web1.call('hang', 'order:1');
      await web2.call('wait', 'order:1');

      await untilFigures(page, '2 1 0 0');
      await getSection(page, 'Jobs')
        .getByText(/ago on web-2/)
        .waitFor({ timeout: EXPIRY_TIMEOUT_MS });

      expect(await getJobStates(page)).toEqual({ 'shop:export': 'Hung or late' });
      await saveScreenshot(page, `${name}-second-attempt`);
    },
    TIMEOUT_MS,
  );

  // No other backend is polled for a loss of data.
  if (name === 'redis') {
    it(
      'shows the jobs again after a data loss, with an unknown history, and shows a missed tick as overdue',
      async () => {
        const [web1, web2] = [await startWorker('web-1'), await startWorker('web-2')];
        const page = await openDashboard();
        await web1.call('runJob', 'daily', 'succeed');
        await web2.call('scheduleWithoutTimer', 'missed');
        const daily = getSection(page, 'Jobs').locator('tbody', { hasText: 'shop:daily' });
        await daily.getByText('Done', { exact: true }).waitFor();
        const nextRun = await daily.locator('[data-heading="Next run"]').textContent();

        await server.restart('lost');

        await daily.getByText('The backend lost its data').waitFor({ timeout: 15_000 });
        const missed = getSection(page, 'Jobs').locator('tbody', { hasText: 'shop:missed' });
        await missed.filter({ hasText: 'The backend lost its data' }).getByText('Overdue', { exact: true }).waitFor();
        await saveScreenshot(page, `${name}-data-loss`);
        expect(await daily.locator('td').allTextContents()).toEqual([
          'Scheduled',
          expect.stringMatching(/^Unknown/),
          'Unknown',
          nextRun,
          'Pause',
        ]);
      },
      TIMEOUT_MS,
    );
  }

  it.each<[string, () => unknown, () => unknown]>([
    ['is down', () => server.kill(), () => server.restart('kept')],
    ['does not respond', () => server.signal('SIGSTOP'), () => server.signal('SIGCONT')],
  ])(
    'shows an outage while the server %s',
    async (fault, start, end) => {
      const page = await openDashboard();

      await start();
      await page.locator('#status').getByText('Outage').waitFor({ timeout: EXPIRY_TIMEOUT_MS });
      await saveScreenshot(page, `${name}-${fault.replaceAll(' ', '-')}`);
      expect(await getFigures(page)).toEqual(['?', '?', '?', '?']);

      await end();
      await page.getByText('Live').waitFor({ timeout: EXPIRY_TIMEOUT_MS });
    },
    TIMEOUT_MS,
  );
});
