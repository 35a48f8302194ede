// The page in Chromium and the command `jobs`, side by side on real servers.

import { jest } from '@jest/globals';
import type { Page } from 'playwright-core';
import type { Locker } from 'nestjs-locked/core';
import { loadBackend } from '../../../../lib/backends/backend.loader.js';
import { Lockers } from '../../../support/cli/lockers.js';
import { startRedis } from '../../../support/servers/redis-server.js';
import type { Server } from '../../../support/servers/start-server.js';
import { CRASH_CASES, PERSISTENCES, useCrashedJobs } from './crashed-jobs.js';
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

async function openDashboard(backendUrl: string): Promise<Page> {
  const locks = { backend: await loadBackend(backendUrl, {}), namespace: 'shop' };
  const { url } = await startDashboard({ locks, dashboard: { allowRevoke: true } });
  const page = await newPage();
  await page.goto(`${url}/locks`);
  await page.getByText('Live').waitFor();
  return page;
}

describe('after a crash of Redis', () => {
  const getUrl = useCrashedJobs();

  it.each(PERSISTENCES)('with %s, the page says the same as `jobs`', async (persistence) => {
    const page = await openDashboard(getUrl(persistence));
    const [shown, printed] = [await getJobStates(page), await readJobsCommand(getUrl(persistence))];
    await saveScreenshot(page, `crash-with-${persistence.replaceAll(' ', '-')}`);

    for (const { key, status, outcome, notes } of CRASH_CASES.filter((each) => each.persistence === persistence)) {
      const row = getSection(page, 'Jobs').locator(`tbody[data-id="shop:${key}"]`);
      const getCell = async (heading: string) => (await row.locator(`[data-heading="${heading}"]`).textContent()) ?? '';
      const { STATUS, OUTCOME, NOTES, 'LAST SUCCESS': lastSuccess = '' } = printed[`shop:${key}`] ?? {};

      expect([key, toLabels(STATUS).join(', '), OUTCOME, NOTES]).toEqual([key, status, outcome, notes]);
      expect(shown[`shop:${key}`]?.toLowerCase()).toBe(status);
      expect(await getCell('Status')).toContain(notes);
      expect(await getCell('Status')).not.toContain('forgetJob()');
      expect(await getCell('Last run')).toMatch(new RegExp(`^${outcome === '-' ? 'None recorded' : outcome}`, 'i'));
      expect((await getCell('Last success')).endsWith('or later')).toBe(lastSuccess.endsWith('or later'));
    }
  });
});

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

  it('the page gives each job the same states and reasons as `jobs`', async () => {
    const page = await openDashboard(server.url);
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
    const page = await openDashboard(server.url);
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
