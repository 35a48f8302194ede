// How the page presents problems, with invented states. dashboard-incident.extras.spec.ts causes real ones.

import type { Page } from 'playwright-core';
import type { JobInfo } from 'nestjs-locked';
import { createJobState } from '../../../../lib/core/operations/job-state.js';
import type { DashboardState } from '../../../../lib/nest/dashboard/dashboard.messages.js';
import {
  expectNoOverflow,
  getFigures,
  getJobStates,
  getKeys,
  getSection,
  isInView,
  openWithState,
  saveScreenshot,
  useBrowser,
} from './page.fixture.js';
import {
  createHolder,
  createJob,
  createLock,
  createRunningJob,
  createWaiter,
  EMPTY_STATE,
  INCIDENT_STATE,
  JOBS_STATE,
  NOW,
  UNUSUAL_STATE,
} from './sample-state.js';

useBrowser();

const createBusyLock = (key: string, waitSeconds: number) =>
  createLock(key, [createHolder(1, 'Carts.save', 3)], [createWaiter(2, 'Carts.save', 1, waitSeconds)]);

/** The long hold has no waiter, and its key sorts last. */
const BUSY_STATE: DashboardState = {
  ...EMPTY_STATE,
  locks: [
    ...Array.from({ length: 150 }, (_, index) => createBusyLock(`shop:cart:${index}`, index === 120 ? 9 : 2)),
    ...Array.from({ length: 150 }, (_, index) => createLock(`shop:file:${index}`, [createHolder(1, 'Files.scan', 3)])),
    createLock('shop:zone', [createHolder(1, 'Zones.load', 90)]),
  ],
};

const getTitles = (page: Page): Promise<string[]> => page.locator('section h2 [id]').allTextContents();

describe('an outage', () => {
  const gaps = [{ code: 'noHeartbeats', message: 'Only the locks of this process are visible.' }] as const;

  it('is in the header, and makes every figure and section unknown, until the backend is back', async () => {
    const { page, refreshWith } = await openWithState({ ...EMPTY_STATE, gaps, outage: 'Refused.', jobsError: 'No.' });

    expect(await page.locator('header').textContent()).toMatch(/Outage.*The backend is unavailable.*Refused/);
    expect(await getFigures(page)).toEqual(['?', '?', '?', '?']);
    expect(await page.locator('.count').allTextContents()).toEqual(['?', '?', '?']);
    expect(await page.getByRole('main').textContent()).not.toContain('to show');

    await refreshWith({ json: EMPTY_STATE });
    await page.getByText('Live').waitFor();
    expect([await getFigures(page), await page.getByRole('alert').count()]).toEqual([['0', '0', '0', '0'], 0]);
  });

  it('is not claimed if only the heartbeats are missing, but neither are totals', async () => {
    const { page } = await openWithState({ ...INCIDENT_STATE, gaps });

    expect(await page.locator('#status').textContent()).toContain('Partial');
    expect(await getFigures(page)).toEqual(['?', '?', '?', '1']);
    expect(await getTitles(page)).toContain('Locks of this process');
  });

  it.each([
    ['outage', 1280, { json: { ...BUSY_STATE, gaps, outage: 'Refused.', jobsError: 'No.' } }, 'backend is unavailable'],
    ['stale', 1280, { status: 502, body: '' }, 'This is the state at 14:32:10'],
    ['stale-narrow', 360, { status: 502, body: '' }, 'This is the state at 14:32:10'],
  ])('stays marked when the page is scrolled: %s', async (name, width, response, text) => {
    const { page, refreshWith } = await openWithState(BUSY_STATE, { viewport: { width, height: 740 } });
    await page.getByText('shop:file:70').scrollIntoViewIfNeeded();

    await refreshWith(response);

    const warning = page.getByRole('alert').getByText(text);
    await warning.waitFor();
    await saveScreenshot(page, `scrolled-${name}`, false);
    expect(await isInView(page.getByRole('searchbox'))).toBe(false);
    expect([await isInView(warning), await isInView(page.locator('#status'))]).toEqual([true, true]);
  });
});

describe('problems come first', () => {
  it('among the locks: deadlocks, stuck holders with waiters, other stuck holders, and then waiters', async () => {
    const silent = createLock('shop:zoo', [createHolder(2, 'Zoo.feed', 9, { isSilent: true })]);
    const { page } = await openWithState({
      ...INCIDENT_STATE,
      locks: [...BUSY_STATE.locks, silent, ...INCIDENT_STATE.locks],
    });

    expect((await getKeys(page)).slice(0, 6)).toEqual([
      'shop:order:1042',
      'shop:sku:lamp',
      'shop:account:a',
      'shop:zone',
      'shop:zoo',
      'shop:cart:0',
    ]);
  });

  it('among the jobs, followed by paused jobs', async () => {
    const { page } = await openWithState(JOBS_STATE);

    expect((await getKeys(page, 'Jobs')).slice(-4)).toEqual([
      'shop:paused',
      'shop:cron',
      'shop:interval',
      'shop:running',
    ]);
  });

  it('among the sections, so that a long list of locks hides no failing job and no missing leader', async () => {
    const { page, refreshWith } = await openWithState(BUSY_STATE);
    expect(await getTitles(page)).toEqual(['Locks', 'Jobs', 'Leaders']);
    const formerLeaders = [{ key: 'shop:outbox', holder: createHolder(3, 'OutboxRelay.run', 90), isHeld: false }];

    await refreshWith({ json: { ...BUSY_STATE, jobs: INCIDENT_STATE.jobs, formerLeaders } });

    await page.getByText('No leader', { exact: true }).waitFor();
    expect(await getTitles(page)).toEqual(['Jobs', 'Leaders', 'Locks']);
    expect(await getSection(page, 'Leaders').textContent()).toContain('Last seen on web-3 at 14:32:10');
  });

  it('among the sections, also while a dead leader still holds its key', async () => {
    const leader = createLock('shop:outbox', [
      createHolder(3, 'OutboxRelay.run', 90, { role: 'leader', isSilent: true }),
    ]);
    const { page } = await openWithState({ ...EMPTY_STATE, locks: [leader] });

    expect(await getTitles(page)).toEqual(['Leaders', 'Locks', 'Jobs']);
  });
});

it.each([
  ['Held locks', 'shop:zone'],
  ['Waiters', 'shop:cart:120'],
  ['Deadlocks', 'shop:order:1042'],
  ['Job problems', 'shop:sync:prices'],
])('the tile "%s" leads to %s, even if the filter hides that row', async (name, key) => {
  const { page } = await openWithState({ ...INCIDENT_STATE, locks: BUSY_STATE.locks });
  await page.getByRole('searchbox').fill('shop:file');

  await page.getByRole('button', { name }).click();

  const target = page.locator(':focus .key').first();
  expect([await target.textContent(), await isInView(target)]).toEqual([key, true]);
});

it.each([
  ['count the keys beyond `limit`', { unlistedKeys: 5_000 }, ['5,004', '16', '1', '1']],
  [
    'are lower bounds if a heartbeat lacks locks',
    { gaps: [{ code: 'omitted', message: '' }] },
    ['4+', '16+', '1+', '1'],
  ],
] as const)('the tiles %s', async (_, change, figures) => {
  const { page } = await openWithState({ ...INCIDENT_STATE, ...change });

  expect(await getFigures(page)).toEqual(figures);
});

describe('a job', () => {
  const failed = createJob('shop:a', 'A.run', 600, 130, 'failed');

  it('shows a distinct state in each situation', async () => {
    const { page } = await openWithState(JOBS_STATE);

    expect(await getJobStates(page)).toEqual({
      'shop:cron': 'Scheduled',
      'shop:interval': 'Scheduled',
      'shop:running': 'Running',
      'shop:hung': 'Hung or late',
      'shop:late': 'Hung or late',
      'shop:silent': 'Not responding',
      'shop:killed': 'Interrupted',
      'shop:failing': 'Failing',
      'shop:overdue': 'Overdue',
      'shop:paused': 'Paused',
      'shop:invalid': 'Invalid',
    });
    expect((await getFigures(page))[3]).toBe('7');
  });

  it('that is scheduled, but may have missed its unknown next tick, is counted by that problem', async () => {
    const states = [{ ...createJobState('skipped'), severity: 'warning' as const }];
    const { page } = await openWithState({ ...EMPTY_STATE, jobs: [{ ...failed, states }] });

    const tile = page.locator('.tile', { hasText: 'Job problems' });
    expect(await tile.locator('.note').textContent()).toBe('1 with an unknown next tick');
  });

  it('shows each of its states, and their advice once', async () => {
    const job = createJob('shop:a', 'A.run', 600, 1_330, 'failed');
    const states = job.states.map((state) => ({ ...state, advice: 'Call forgetJob().' }));
    const { page } = await openWithState({ ...EMPTY_STATE, jobs: [{ ...job, states }] });

    expect(await getJobStates(page)).toEqual({ 'shop:a': 'Overdue, Failing' });
    expect(await page.getByText('Call forgetJob().').count()).toBe(1);
  });

  it.each([
    [new Date(NOW), ['UnknownThe backend lost its data before 14:32:10', 'Unknown']],
    [undefined, ['None recorded', '–']],
  ])('without a run, whose history was lost at %s, shows %j', async (historyLostAt, cells) => {
    const job = { ...createJob('shop:a', 'A.run', 600, 1, 'done'), lastRun: undefined, lastSuccess: undefined };
    const { page } = await openWithState({ ...EMPTY_STATE, jobs: [{ ...job, historyLostAt }] });

    expect((await getSection(page, 'Jobs').locator('td').allTextContents()).slice(1, 3)).toEqual(cells);
  });

  it.each<[string, boolean, number, JobInfo[]]>([
    ['is on time', false, 80, [createRunningJob('shop:a', 180, 80, 'running')]],
    ['delays its next run', true, 16, [createRunningJob('shop:a', 10, 16, 'delaysNextRun')]],
    ['cannot be read', true, 80, []],
  ])('that %s has a lock that counts and ranks as a long hold: %s', async (_, isLong, age, jobs) => {
    const locks = [createLock('shop:a', [createHolder(1, 'A.run', age, { role: 'job' })]), createBusyLock('shop:b', 2)];
    const { page } = await openWithState({ ...EMPTY_STATE, locks, jobs });

    expect(await getKeys(page)).toEqual(isLong ? ['shop:a', 'shop:b'] : ['shop:b', 'shop:a']);
    // The row has a badge, and the tile a note.
    expect(await page.getByText('long hold').count()).toBe(isLong ? 2 : 0);
  });

  it("shows its last success, its instances, its last error and the reason of its pause, with a user's text as text", async () => {
    const running = createRunningJob('shop:<b>a</b>', 600, 1, 'running');
    const job: JobInfo = {
      ...running,
      states: [{ ...running.states[0]!, process: { ...running.running!, instance: '<b>now</b>' } }],
      lastRun: { ...failed.lastRun!, instance: '<b>before</b>' },
      lastSuccess: new Date('2026-03-10T09:00:00Z'),
      lastError: { name: '<b>Error</b>', code: `<b>\u202E${'E'.repeat(80)}</b>`, at: new Date(NOW) },
      paused: { since: new Date(NOW), reason: '<b>reason</b>' },
    };
    const { page } = await openWithState({ ...EMPTY_STATE, allowRevoke: true, jobs: [job] });

    expect(await getSection(page, 'Jobs').locator('td').allTextContents()).toEqual([
      expect.stringMatching(/ago on <b>now<\/b> · node-1.*Reason: <b>reason<\/b>/),
      expect.stringMatching(
        /on <b>before<\/b> · node-2 · pid 2374Last error: <b>Error<\/b> \(<b>\\u202eE+<\/b>\) at 14:32:10/,
      ),
      '09:00:00',
      '–',
      'Resume',
    ]);
    await page.getByRole('button', { name: 'Resume the job shop:<b>a</b>' }).click();
    await page.getByRole('dialog').getByText('<b>reason</b>').waitFor();
    expect(await page.locator('b').count()).toBe(0);
    await expectNoOverflow(page);
  });

  it.each([
    [true, 10],
    [false, 0],
  ])('has a button only if the dashboard may revoke: %s', async (allowRevoke, count) => {
    const { page } = await openWithState({ ...JOBS_STATE, allowRevoke });

    expect(await page.getByRole('button', { name: /(Pause|Resume) the job/ }).count()).toBe(count);
  });
});

describe('the dialog', () => {
  const holder = createHolder(1, 'Orders.place', 9);
  const hiddenWait: DashboardState = {
    ...INCIDENT_STATE,
    locks: [createLock('shop:a', [holder])],
    chains: [
      {
        isCycle: false,
        links: [
          { key: 'shop:a', holder },
          { key: undefined, holder: undefined },
        ],
      },
    ],
  };

  it.each([
    ['shop:order:1042', /Waits forshop:sku:lamp.*part of a probable deadlock/, INCIDENT_STATE],
    [
      'shop:invoice:77',
      /Waits forshop:account:a.*itself waiting\. Check the last known blocker first:shop:account:aPayouts/,
      UNUSUAL_STATE,
    ],
    ['shop:a', /Waits forA key in another namespace.*itself waiting/, hiddenWait],
    ['shop:account:a', /^(?!.*waiting)/s, INCIDENT_STATE],
  ])('says whether the holder of %s is itself waiting', async (key, text, state) => {
    const { page } = await openWithState(state);

    await page.getByRole('button', { name: `Revoke ${key}` }).click();

    expect(await page.getByRole('dialog').textContent()).toMatch(text);
  });
});

it('gives no reason for an unknown holder, because it cannot know one', async () => {
  const { page } = await openWithState(UNUSUAL_STATE);

  const row = await page.locator('tbody', { hasText: 'shop:legacy' }).textContent();

  expect(row).toContain('1 unknown holderNo heartbeat names the holder. Expires in 8 s');
});
