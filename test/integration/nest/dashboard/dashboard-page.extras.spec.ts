import { Module, VersioningType } from '@nestjs/common';
import { Interval, ScheduleModule } from '@nestjs/schedule';
import { detached, Locked, Locker, LockModule, memory } from 'nestjs-locked';
import { LockDashboardModule } from 'nestjs-locked/dashboard';
import { serializeJobRecord } from '../../../../lib/core/recipes/jobs/records/job-record.js';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { ALLOW_ALL, PLATFORMS, startDashboard } from './dashboard.fixture.js';
import {
  expectNoOverflow,
  getBrowser,
  getFocusedName,
  getJobStates,
  getKeys,
  getSection,
  newPage,
  openWithState,
  saveScreenshot,
  useBrowser,
} from './page.fixture.js';
import {
  createHolder,
  createLock,
  EMPTY_STATE,
  FAILING_STATE,
  INCIDENT_STATE,
  JOBS_STATE,
  SCRIPT_KEY,
  UNUSUAL_STATE,
} from './sample-state.js';

// Some keys contain HTML.
allowWarnings(/`<script>` is literal text/);

useBrowser();

describe('with a real backend, the page', () => {
  it.each(PLATFORMS)('loads on %s under a prefix and a version, and requests nothing else', async (platform) => {
    const { url, locks } = await startDashboard({
      platform,
      dashboard: { version: '1' },
      prepare: (app) => app.setGlobalPrefix('api').enableVersioning({ type: VersioningType.URI }),
    });
    await locks.acquire('a');
    const page = await newPage();
    const requested = new Set<string>();
    page.on('request', (request) => requested.add(request.url().replace(`${url}/api/v1`, '')));

    for (const path of ['locks', 'locks/']) {
      await page.goto(`${url}/api/v1/${path}`);
      await page.getByText('shop:a').waitFor();
    }

    expect([...requested].sort()).toEqual(['/locks', '/locks/', '/locks/api/state?backend=default']);
    expect(await page.getByRole('button', { name: /Revoke/ }).count()).toBe(0);
  });

  it('shows a key with markup as text, and revokes its grant in another Locker by keyboard alone', async () => {
    const backend = memory();
    const { url } = await startDashboard({ locks: { backend, namespace: 'shop' }, dashboard: { allowRevoke: true } });
    const other = new Locker(backend, { instance: '<u>web</u>' });
    const hanging = other
      .using(SCRIPT_KEY, ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)))
      .catch((error: unknown) => error);
    const page = await newPage();
    await page.goto(`${url}/locks`);
    await page.getByText(SCRIPT_KEY).waitFor();

    await page.keyboard.press('/');
    // The tile of the held locks comes first.
    await page.keyboard.press('Tab');
    await page.keyboard.press('Tab');
    expect(await getFocusedName(page)).toBe(`Revoke ${SCRIPT_KEY} from <u>web</u>`);
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').getByText(SCRIPT_KEY).waitFor();
    expect(await page.locator('main :is(script, img, u), dialog :is(script, img, u)').count()).toBe(0);
    await page.keyboard.type('The call hangs');
    await page.keyboard.press('Enter');

    await page.getByRole('status').getByText('Revoked', { exact: true }).waitFor();
    expect(await hanging).toMatchObject({ reason: 'forced' });
    await page.getByText('No locks to show').waitFor();
    await page.keyboard.press('Enter');
    await pollUntil('the focus is back in the page', async () => (await getFocusedName(page)) === 'sections');
    await other.close();
  });

  it.each([1280, 360])('finds a claim by its key, shows its owner as text, and revokes it, at %i px', async (width) => {
    const { url, locks } = await startDashboard({ dashboard: { allowRevoke: true } });
    await locks.claim('document:7', { owner: '["ann@example.com","<img src=x> \u202Etab-5f0c2a"]', ttl: '30d' });
    const page = await newPage({ viewport: { width, height: 800 } });
    const urls: string[] = [];
    page.on('request', (request) => urls.push(request.url()));
    await page.goto(`${url}/locks`);

    await page.getByRole('searchbox').fill('document:7');
    await getSection(page, 'Claims')
      .getByText(String.raw`<img src=x> \u202etab-5f0c2a`)
      .waitFor();
    expect(await getKeys(page, 'Claims')).toEqual(['shop:document:7']);
    await saveScreenshot(page, `claims-${width}`);
    await expectNoOverflow(page);
    await page.getByRole('button', { name: 'Revoke the claim on shop:document:7' }).click();
    await page.getByRole('dialog', { name: 'Revoke this claim' }).getByText('<img src=x>').waitFor();
    await saveScreenshot(page, `revoke-claim-${width}`, false);
    expect(await page.locator('img').count()).toBe(0);
    await page.getByLabel('Reason').fill('Ann has left');
    await page.keyboard.press('Enter');

    await page.getByRole('status').getByText('The claim has ended.').waitFor();
    await getSection(page, 'Claims').waitFor({ state: 'detached' });
    expect(await locks.getClaim('document:7')).toBeUndefined();
    expect(urls.filter((requested) => requested.includes('document'))).toEqual([]);
  });

  it('follows the claim of the key in the URL, has no button if it is read-only, and says if it cannot read it', async () => {
    const backend = memory();
    const { url, locks } = await startDashboard({ locks: { backend } });
    await locks.claim('a', { owner: 'ann', ttl: '10m' });
    await backend.marks!.replace('b#claim', undefined, 'invalid');
    const page = await newPage();

    await page.goto(`${url}/locks#filter=a`);
    await getSection(page, 'Claims').getByText('ann').waitFor();
    await locks.claim('a', { owner: 'bob', ttl: '10m', force: true });
    await getSection(page, 'Claims').getByText('bob').waitFor();
    expect(await page.getByRole('button', { name: /Revoke/ }).count()).toBe(0);

    await page.getByRole('searchbox').fill('b');
    await getSection(page, 'Claims').getByText('The stored record of this key is invalid').waitFor();
  });

  it('shows a deadlock and a leader, and switches to another backend', async () => {
    const { url, locks } = await startDashboard({ locks: { backends: { default: memory(), ledger: memory() } } });
    const start = (work: () => Promise<unknown>): void => void detached(work).catch(() => 'ended by the shutdown');
    let held = 0;
    const lockBoth = (first: string, second: string) =>
      locks.using(first, async () => {
        held++;
        await pollUntil('both keys are held', async () => held === 2);
        await locks.using(second, { wait: '1m' }, () => undefined);
      });
    start(() => lockBoth('a', 'b'));
    start(() => lockBoth('b', 'a'));
    start(() => locks.lead('relay', ({ signal }) => new Promise((end) => signal.addEventListener('abort', end))));
    await locks.on('ledger').acquire('books');
    const page = await newPage();
    await page.goto(`${url}/locks`);

    await getSection(page, 'Blocking chains').getByText('Probable deadlock').waitFor();
    expect([(await getKeys(page)).sort(), await getKeys(page, 'Leaders')]).toEqual([['a', 'b'], ['relay']]);

    await page.getByRole('button', { name: 'ledger' }).click();
    await page.getByText('books').waitFor();
    await page.reload();
    await page.getByText('books').waitFor();
    expect(await getKeys(page)).toEqual(['books']);
  });

  it('shows an @Interval job as scheduled between its tick and the timer of its process', async () => {
    class PollJob {
      @Interval(3_600_000)
      @Locked('poll', { once: 'tick' })
      async run(): Promise<void> {}
    }

    @Module({ imports: [ScheduleModule.forRoot()], providers: [PollJob] })
    class PollModule {}

    const backend = memory();
    const { url, locks } = await startDashboard({
      imports: [PollModule, LockModule.forRoot({ backend }), LockDashboardModule.forRoot({ guards: [ALLOW_ALL] })],
    });
    await pollUntil('the job has started', async () => (await locks.jobs())[0]?.intervalMs !== undefined);
    const tick = Date.now() - 1_800_000;
    const { text } = await backend.marks!.read('poll');
    await backend.marks!.replace('poll', text, serializeJobRecord({ settled: tick - 3_600_000, next: tick }));
    const page = await newPage();

    await page.goto(`${url}/locks`);

    await getSection(page, 'Jobs').getByText('PollJob.run').waitFor();
    expect(await getJobStates(page)).toEqual({ poll: 'Scheduled' });
    expect((await locks.jobStatus('poll')).overdueMs).toBeGreaterThan(60_000);
  });

  it('cannot be framed or used by a page of another origin', async () => {
    const { url, locks } = await startDashboard({
      dashboard: { allowRevoke: true },
      prepare: (app) => app.enableCors({ origin: true, credentials: true }),
    });
    const lease = await locks.acquire('a');
    const body = { backend: 'default', key: 'shop:a', id: (await locks.inspect('a')).holders[0]?.id, reason: 'test' };
    const otherApp = await startDashboard({
      prepare: (app) =>
        app.use('/other', (_: unknown, response: { send(html: string): void }) =>
          response.send(`<iframe src="${url}/locks"></iframe>`),
        ),
    });
    const page = await getBrowser().newPage();
    await page.goto(`${otherApp.url}/other`);

    const init = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
    const status = await page.evaluate(`fetch('${url}/locks/api/revoke', ${JSON.stringify(init)}).then(r => r.status)`);

    expect([status, lease.signal.aborted]).toEqual([403, false]);
    expect(page.frames()[1]?.url()).toMatch(/^chrome-error:/);
  });
});

describe('with an invented state, the page', () => {
  it('keeps the focus, the selection and open details when a refresh reorders the rows', async () => {
    const { page, refreshWith } = await openWithState(INCIDENT_STATE);
    await page.getByText('14 waiters').click();
    await page.getByRole('button', { name: 'Revoke shop:partner:north from web-3' }).focus();
    await page.evaluate(`getSelection().selectAllChildren(document.querySelector('[data-id$=north] .key'))`);
    const [account, , , partner] = INCIDENT_STATE.locks;
    const order = createLock('shop:order:1042', [createHolder(2, 'Orders.cancel', 9)]);
    const added = createLock('shop:new', [createHolder(1, 'Orders.place', 2)]);

    const old = createLock('shop:zone', [createHolder(1, 'Zones.load', 90)]);
    const locks = [{ ...partner, waiting: 1 }, added, order, old, account];

    await refreshWith({ json: { ...INCIDENT_STATE, chains: [], locks } });

    await page.getByText('shop:new').waitFor();
    expect(await getKeys(page)).toEqual([
      'shop:account:a',
      'shop:zone',
      'shop:partner:north',
      'shop:new',
      'shop:order:1042',
    ]);
    expect(await getFocusedName(page)).toBe('Revoke shop:partner:north from web-3');
    expect(await page.evaluate('String(getSelection())')).toBe('shop:partner:north');
    expect(await page.getByText('9 exclusive calls').isVisible()).toBe(true);
  });

  it('keeps rows, holders and the links of a deadlock in place when the server reorders them', async () => {
    const { page, refreshWith } = await openWithState(INCIDENT_STATE);
    const getOrder = () => page.locator('#sections :is(.key, .token)').allTextContents();
    const before = await getOrder();
    const locks = INCIDENT_STATE.locks.map((lock) => ({ ...lock, holders: lock.holders.toReversed() })).toReversed();
    const chains = INCIDENT_STATE.chains.map((chain) => ({ ...chain, links: chain.links.toReversed() }));

    await refreshWith({ json: { ...INCIDENT_STATE, locks, chains, kind: 'refreshed' } });

    await page.getByText('Backend: refreshed').waitFor();
    expect(await getOrder()).toEqual(before);
  });

  it('marks a long hold and a failed job in their rows and in the summary, but not a leader', async () => {
    const { page } = await openWithState(FAILING_STATE);

    const marked = page.locator('tbody', { hasText: 'Long hold' }).locator('th .key');
    expect(await marked.allTextContents()).toEqual(['shop:account:x', 'shop:account:y']);
    expect(await page.locator('.tile.warning').textContent()).toContain('2 long holds');
    expect(await page.locator('.tile.danger').textContent()).toContain('1 failing');
    expect(await getSection(page, 'Jobs').textContent()).toMatch(/Failing.*Last error: TimeoutError/);
  });

  it('names the other keys of the call before a revocation', async () => {
    const { page } = await openWithState(FAILING_STATE);

    await page.getByRole('button', { name: 'Revoke shop:account:x' }).click();

    expect(await page.getByRole('dialog').textContent()).toContain('Also holdsshop:account:y');
  });

  it('says when a refresh fails, keeps the last state, and recovers', async () => {
    const { page, refreshWith } = await openWithState(INCIDENT_STATE);

    for (const [response, message] of [
      [{ status: 502, body: '<h1>Bad gateway</h1>' }, 'status 502'],
      [{ status: 401, json: {} }, 'sign in again'],
      [{ status: 200, body: '<h1>Sign in</h1>' }, 'not JSON'],
      [{ status: 302, headers: { Location: '/login' } }, 'redirected'],
    ] as const) {
      await refreshWith(response);
      await page.getByRole('alert').getByText(message).waitFor();
    }
    expect(await page.getByRole('alert').textContent()).toContain('This is the state at 14:32:10');
    expect(await page.locator('#status').textContent()).toContain('Not updating');
    expect(await getKeys(page)).toContain('shop:account:a');
    await saveScreenshot(page, 'failure');

    await refreshWith({ json: EMPTY_STATE });
    await page.getByText('Live').waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
  });

  it('stops claiming to be live while the server does not respond', async () => {
    const { page } = await openWithState(EMPTY_STATE);
    await page.route('**/api/state?*', () => undefined);

    await page.clock.runFor(5_000);

    expect(await page.locator('#status').textContent()).toContain('Waiting');
  });

  it('sends no requests while it is frozen', async () => {
    const { page, server } = await openWithState(EMPTY_STATE);
    await page.getByRole('button', { name: 'Freeze' }).click();
    await page.clock.runFor(10_000);
    server.response = { json: INCIDENT_STATE };

    await page.getByRole('button', { name: 'Unfreeze' }).click();

    await page.getByText('shop:account:a').waitFor();
    expect(server.requests).toBe(2);
  });

  it('filters every section by key, method and process, and keeps the filter in the URL', async () => {
    const { page } = await openWithState(INCIDENT_STATE);
    const filterBy = async (text: string): Promise<string[]> => {
      await page.getByRole('searchbox').fill(text);
      return await page.locator('tbody:not([hidden]) th .key').allTextContents();
    };

    expect(await filterBy('ACCOUNT')).toEqual(['shop:account:a']);
    expect(await getSection(page, 'Blocking chains').textContent()).toContain('No matches');
    expect(await filterBy('pricesjob')).toEqual(['shop:sync:prices']);
    expect(await filterBy('node-1 quote')).toEqual(['shop:partner:north']);
    await page.reload();
    await page.getByText('Live').waitFor();
    expect(await getKeys(page)).toEqual(['shop:partner:north']);
  });

  it.each([
    ['paused since', ['shop:paused']],
    ['bank down', ['shop:paused']],
    ['failing etimedout', ['shop:failing']],
    ['pid 1187 interrupted', ['shop:killed']],
    ['deadlock', ['shop:order:1042', 'shop:sku:lamp']],
    ['long hold', ['shop:account:a']],
    ['pid 3561 relay', ['shop:outbox']],
    ['import:<file>', ['shop:labelled']],
    ['revoke', []],
  ])('filters by the words of a row and by its label, but not by its button: %s', async (text, keys) => {
    const labelled = createLock('shop:labelled', [createHolder(1, 'Files.read', 3, { label: 'import:<file>' })]);
    const { page } = await openWithState({
      ...INCIDENT_STATE,
      locks: [...INCIDENT_STATE.locks, labelled],
      jobs: JOBS_STATE.jobs,
    });

    await page.getByRole('searchbox').fill(text);

    expect(await page.locator('tbody:not([hidden]) th .key').allTextContents()).toEqual(keys);
  });

  it('shows gaps, job states, silent and unknown holders, and invisible characters', async () => {
    const { page, refreshWith } = await openWithState(UNUSUAL_STATE);

    const text = await page.getByRole('main').textContent();

    for (const expected of [
      ...['2 heartbeats are invalid', 'Last seen 40 s ago', '1 unknown holder', 'shop:file:\\u202efdp.exe'],
      ...['Reason: The import hangs', 'Last known blocker', 'A key in another namespace', 'Running', 'Invalid'],
    ])
      expect(text).toContain(expected);
    await refreshWith({ json: INCIDENT_STATE });
    await getSection(page, 'Jobs').getByText('12 min 10 s late').waitFor();
    expect(await page.locator('#summary strong').allTextContents()).toEqual(['4', '16', '1', '1']);
    await refreshWith({ json: { ...EMPTY_STATE, jobsError: 'The table is missing.' } });
    await getSection(page, 'Jobs').getByText('The table is missing.').waitFor();
  });

  it('revokes the grant that the dialog shows, even if the key has passed on, and shows a failure', async () => {
    const { page, refreshWith } = await openWithState(INCIDENT_STATE);
    await page.getByRole('button', { name: 'Revoke shop:account:a' }).click();
    await refreshWith({
      json: { ...INCIDENT_STATE, locks: [createLock('shop:account:a', [createHolder(2, 'Next', 1)])] },
    });
    await page.getByText('Next', { exact: true }).waitFor();
    await page.getByLabel('Reason').fill('hangs');

    const sent = page.waitForRequest('**/api/revoke');
    await page.keyboard.press('Enter');

    expect((await sent).postDataJSON()).toMatchObject({ id: INCIDENT_STATE.locks[0]?.holders[0]?.id });
    // Unlike the invented state, the real server is read-only.
    await page.getByRole('dialog').getByText('This dashboard is read-only').waitFor();
  });

  it('explains what revoking a job means, and returns the focus to the button after Escape', async () => {
    const { page } = await openWithState(UNUSUAL_STATE);
    await page.getByRole('button', { name: 'Revoke shop:export' }).press('Enter');
    expect(await page.getByRole('dialog').textContent()).toContain('recorded as failed and is not repeated');

    await page.keyboard.press('Escape');

    expect(await getFocusedName(page)).toBe('Revoke shop:export from web-1');
  });

  it("follows the system's theme, and remembers the user's choice", async () => {
    const { page } = await openWithState(EMPTY_STATE, { colorScheme: 'dark' });
    const getBackground = () => page.evaluate('getComputedStyle(document.body).backgroundColor');
    const dark = await getBackground();
    await page.emulateMedia({ colorScheme: 'light' });
    expect(await getBackground()).not.toBe(dark);

    await page.getByRole('button', { name: /light and dark/ }).click();
    await page.reload();

    expect(await getBackground()).toBe(dark);
  });
});

describe('the layout', () => {
  const narrow = { viewport: { width: 360, height: 740 } };

  it.each([
    ['dashboard', INCIDENT_STATE, {}],
    ['dark', INCIDENT_STATE, { colorScheme: 'dark' }],
    ['narrow', INCIDENT_STATE, narrow],
    ['failing', FAILING_STATE, {}],
    ['failing-narrow', FAILING_STATE, narrow],
    ['jobs', JOBS_STATE, {}],
    ['jobs-dark', JOBS_STATE, { viewport: { width: 1024, height: 800 }, colorScheme: 'dark' }],
    ['jobs-narrow', JOBS_STATE, narrow],
    ['empty', EMPTY_STATE, {}],
    ['unusual', UNUSUAL_STATE, { viewport: { width: 1024, height: 800 } }],
    ['unusual-narrow', UNUSUAL_STATE, { ...narrow, colorScheme: 'dark' }],
  ] as const)('of the view "%s" fits the width of the screen', async (name, state, options) => {
    const { page } = await openWithState(state, options);
    await saveScreenshot(page, name);
    await expectNoOverflow(page);
  });

  it.each([360, 320])('keeps the figures of the summary on one line at %i px', async (width) => {
    const { page } = await openWithState(INCIDENT_STATE, { viewport: { width, height: 740 } });
    // A wide font, which is the default on many Linux systems.
    await page.evaluate(`document.body.style.fontFamily = 'DejaVu Sans'`);
    const figures = await page.locator('#summary strong').all();
    const tops = await Promise.all(figures.map(async (figure) => (await figure.boundingBox())?.y));
    expect(tops).toEqual(Array(4).fill(tops[0]));
    if (width === 360) expect((await page.getByText('Job problems').boundingBox())?.height).toBeLessThan(24);
    await expectNoOverflow(page);
  });

  it('leaves more than half of the first screen of a phone to the sections', async () => {
    const { page } = await openWithState(FAILING_STATE, narrow);
    expect((await page.locator('#sections').boundingBox())?.y).toBeLessThan(narrow.viewport.height * 0.4);
  });

  it.each([
    ['revoke', {}],
    ['revoke-narrow', { ...narrow, colorScheme: 'dark' }],
  ] as const)('of the dialog "%s" fits the width of the screen', async (name, options) => {
    const { page } = await openWithState(UNUSUAL_STATE, options);
    await page.getByRole('button', { name: `Revoke ${SCRIPT_KEY}` }).click();
    await saveScreenshot(page, name, false);
    await expectNoOverflow(page);
  });
});
