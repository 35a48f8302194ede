// The page in Chromium and the command `jobs`, side by side on real servers.

import { jest } from '@jest/globals';
import type { Page } from 'playwright-core';
import type { Locker } from 'nestjs-locked/core';
import { loadBackend } from '../../../../lib/backends/backend.loader.js';
import { Lockers } from '../../../support/cli/lockers.js';
import { startRedis } from '../../../support/servers/redis-server.js';
import type { Server } from '../../../support/servers/start-server.js';
import { startDashboard } from './dashboard.fixture.js';
import { getJobStates, getSection, newPage, saveScreenshot, useBrowser } from './page.fixture.js';
import {
  EXPECTED_LABELS,
  readJobsCommand,
  startPostgresWithTables,
  startTroubledJobs,
  toLabels,
} from './troubled-jobs.js';

jest.setTimeout(120_000);

useBrowser();

describe.each<[string, () => Promise<Server>]>([
  ['redis', () => startRedis()],
  ['postgres', startPostgresWithTables],
])('on %s', (name, startServer) => {
  const lockers = new Lockers();
  let server: Server;
  let other: Locker;

  beforeAll(async () => {
    server = await startServer();
    other = (await startTroubledJobs(lockers, server.url))[0]!;
  });

  afterAll(async () => {
    await lockers.stop();
    await server.stop();
  });

  async function openDashboard(): Promise<Page> {
    const locks = { backend: await loadBackend(server.url, {}), namespace: 'shop' };
    const { url } = await startDashboard({ locks, dashboard: { allowRevoke: true } });
    const page = await newPage();
    await page.goto(`${url}/locks`);
    await page.getByText('Live').waitFor();
    return page;
  }

  it('the page gives each job the same states and reasons as `jobs`', async () => {
    const page = await openDashboard();
    const [shown, printed] = [await getJobStates(page), await readJobsCommand(server.url)];
    await saveScreenshot(page, `${name}-job-states`);

    for (const [key, labels] of Object.entries(EXPECTED_LABELS)) {
      const text = await getSection(page, 'Jobs').locator(`tbody[data-id="${key}"]`).textContent();

      expect([key, toLabels(shown[key]?.toLowerCase())]).toEqual([key, labels]);
      expect(toLabels(printed[key]?.['STATUS'])).toEqual(labels);
      expect(text).toContain(printed[key]?.['NOTES']);
      expect(text).not.toContain('forgetJob()');
    }
  });

  it('Pause keeps and shows a pause that another process has set since the dialog was opened', async () => {
    const page = await openDashboard();
    await page.getByRole('button', { name: 'Pause the job shop:slow' }).click();
    await other.pauseJob('slow', { reason: '<b>do not resume</b>' });

    await page.getByLabel('Reason').fill('Lunch');
    await page.keyboard.press('Enter');

    await page.getByRole('dialog').getByText('Already paused', { exact: true }).waitFor();
    await saveScreenshot(page, `${name}-other-pause`, false);
    expect(await page.getByRole('dialog').textContent()).toContain('because: <b>do not resume</b>');
    expect((await other.jobStatus('slow')).paused?.reason).toBe('<b>do not resume</b>');
  });
});
