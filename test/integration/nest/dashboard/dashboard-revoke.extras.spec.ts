// What the page says about holders and waiters, and what its Revoke button then changes.
import type { Page } from 'playwright-core';
import { Locker } from 'nestjs-locked';
import { postgres } from 'nestjs-locked/postgres';
import { redis } from 'nestjs-locked/redis';
import { watch } from '../../../support/core/fixture.js';
import { type ContendedBackend, LEASE_BASED_BACKENDS } from '../../../support/fixtures/contended-backends.js';
import { closeDashboards, startDashboard } from './dashboard.fixture.js';
import {
  expectNoOverflow,
  getFocusedName,
  isInView,
  newPage,
  openWithState,
  saveScreenshot,
  useBrowser,
} from './page.fixture.js';
import { createHolder, createLock, EMPTY_STATE, INCIDENT_STATE } from './sample-state.js';

const TIMEOUT_MS = 90_000;

useBrowser();

describe.each([
  ['redis', (url: string) => redis({ url })],
  ['postgres', (url: string) => postgres({ url })],
] as const)('on %s, the page', (name, createBackend) => {
  let server: ContendedBackend;
  let app: Locker;
  let page: Page;
  let logs: string[];

  beforeAll(async () => void (server = await LEASE_BASED_BACKENDS[name]()), TIMEOUT_MS);
  afterAll(() => server.stop());

  beforeEach(async () => {
    logs = [];
    app = new Locker(createBackend(server.url), { namespace: 'shop', instance: 'web-1' });
    const logger = { log: () => undefined, error: () => undefined, warn: (line: string) => void logs.push(line) };
    const { url } = await startDashboard({
      locks: { backend: createBackend(server.url), namespace: 'shop' },
      dashboard: { allowRevoke: true },
      application: { logger },
    });
    page = await newPage();
    await page.goto(`${url}/locks`);
  }, TIMEOUT_MS);
  afterEach(async () => {
    await app.close({ drain: 0 });
    await closeDashboards();
  });

  /** Confirms the open dialog, and returns its outcome. `prepare` runs directly before the request. */
  async function confirm(prepare?: () => Promise<unknown>): Promise<string | null> {
    await page.getByLabel('Reason').fill('It hangs');
    await prepare?.();
    await page.keyboard.press('Enter');
    await page.getByLabel('Reason').waitFor({ state: 'hidden' });
    return await page.getByRole('status').textContent();
  }

  it(
    'spares a reader that has joined since the dialog was opened, and says why',
    async () => {
      const first = await app.acquire('catalog', { mode: 'shared' });
      await page.getByRole('button', { name: 'Revoke shop:catalog' }).click();
      const second = await app.acquire('catalog', { mode: 'shared' });

      expect(await confirm()).toMatch(/^Not revoked.*Newer readers share/);

      await saveScreenshot(page, `${name}-newer-readers`, false);
      expect([first.state, second.state]).toEqual(['held', 'held']);
      expect(logs.at(-1)).toContain('newer readers share');
    },
    TIMEOUT_MS,
  );

  it(
    'says and logs that a permit has already ended',
    async () => {
      const leases = [await app.acquire('api', { permits: 2 }), await app.acquire('api', { permits: 2 })];
      const buttons = page.getByRole('button', { name: 'Revoke shop:api' });
      await buttons.nth(1).click();

      expect(await confirm(() => leases[1]!.release())).toMatch(/^Already ended/);

      expect(logs.at(-1)).toContain('Outcome: notHeld.');
    },
    TIMEOUT_MS,
  );

  it(
    'names each waiting method, counts the other keys, and claims nothing about a deadlock through acquire()',
    async () => {
      const other = new Locker(createBackend(server.url), { namespace: 'shop', instance: 'web-2' });
      await app.acquire(Array.from({ length: 25 }, (_, index) => `seat:${index}`));
      await other.acquire('order');
      for (const method of ['Orders.pay', 'Orders.cancel']) watch(app.acquire('order', { method, wait: '1m' }));
      watch(other.acquire('seat:0', { wait: '1m' }));
      watch(other.using('cart', () => other.using('seat:0', { wait: '1m' }, () => undefined)));

      try {
        await page.getByText('Last known blocker').waitFor();
        const order = page.locator('tbody[data-id="shop:order"]');
        await order.getByText('2 waiters').click();
        expect(await order.locator('li .method').allTextContents()).toEqual(['Orders.pay', 'Orders.cancel']);
        expect(await page.getByRole('main').innerText()).toMatch(/Probable deadlocks.*can be missing.*acquire\(\)/s);
        await saveScreenshot(page, `${name}-unknown-deadlock`, false);

        await page.getByRole('button', { name: 'Revoke shop:seat:0' }).click();
        await saveScreenshot(page, `${name}-many-keys`, false);
        expect(await page.getByRole('dialog').textContent()).toContain('and 16 more');
      } finally {
        await other.close({ drain: 0 });
      }
    },
    TIMEOUT_MS,
  );
});

describe('with an invented state, the page', () => {
  it('says that a revoked call in a deadlock still runs its nested method', async () => {
    const { page } = await openWithState(INCIDENT_STATE, { viewport: { width: 320, height: 740 } });

    await page.getByRole('button', { name: 'Revoke shop:order:1042' }).click();

    await saveScreenshot(page, 'deadlock-dialog-320', false);
    expect(await page.getByRole('dialog').textContent()).toMatch(/does not end that wait.*nested call still runs/);
    await expectNoOverflow(page);
  });

  it('opens a dialog that is taller than the screen at its key and holder, each time', async () => {
    const { page } = await openWithState(INCIDENT_STATE, { viewport: { width: 320, height: 640 } });
    const dialog = page.getByRole('dialog');

    for (const [key, method] of [
      ['shop:order:1042', 'OrdersService.cancel'],
      ['shop:sku:lamp', 'StockService.recount'],
    ] as const) {
      await page.getByRole('button', { name: `Revoke ${key}` }).click();

      await saveScreenshot(page, 'dialog-320-640', false);
      expect([await isInView(dialog.getByText(key)), await isInView(dialog.getByText(method))]).toEqual([true, true]);
      // A phone would open its keyboard for the field, and scroll to it.
      expect(await getFocusedName(page)).toBe('action-title');
      await page.keyboard.press('Tab');
      expect(await getFocusedName(page)).toBe('action-reason');
      await page.keyboard.press('Escape');
    }
  });

  it('says that a holder may wait for more keys than its heartbeat names', async () => {
    const waitsFor = Array.from({ length: 8 }, (_, index) => `shop:seat:${index}`);
    const locks = [createLock('shop:order', [createHolder(1, 'Orders.place', 5, { waitsFor })])];
    const { page } = await openWithState({ ...EMPTY_STATE, allowRevoke: true, locks });

    await page.getByRole('button', { name: 'Revoke shop:order' }).click();

    expect(await page.getByText('and possibly more').count()).toBe(2);
  });

  it('keeps the focus on the button of a read lock whose readers change, and revokes those that it shows', async () => {
    const withReaders = (callers: number) => {
      const holder = createHolder(1, 'Catalog.read', 5, { id: `00000001-1.${callers}`, mode: 'shared', callers });
      return { ...EMPTY_STATE, allowRevoke: true, locks: [createLock('shop:catalog', [holder])] };
    };
    const { page, refreshWith } = await openWithState(withReaders(1));
    await page.getByRole('button', { name: 'Revoke shop:catalog' }).focus();

    await refreshWith({ json: withReaders(2) });

    await page.getByText('One of 2 calls').waitFor();
    expect(await getFocusedName(page)).toBe('Revoke shop:catalog from web-1');
    await page.keyboard.press('Enter');
    await page.getByLabel('Reason').fill('It hangs');
    const sent = page.waitForRequest('**/api/revoke');
    await page.keyboard.press('Enter');
    expect((await sent).postDataJSON()).toMatchObject({ id: '00000001-1.2' });
  });

  it.each([1, 1_000])('breaks no word or figure of the summary at 320 px, with counts times %i', async (factor) => {
    const locks = INCIDENT_STATE.locks.map((lock) => ({ ...lock, waiting: lock.waiting * factor }));
    const state = { ...INCIDENT_STATE, locks, unlistedKeys: factor - 1 };
    const { page } = await openWithState(state, { viewport: { width: 320, height: 740 } });
    // A wide font, which is the default on many Linux systems.
    await page.evaluate(`document.body.style.fontFamily = 'DejaVu Sans'`);

    const brokenWords = await page.evaluate(String.raw`
      [...document.querySelectorAll('#summary :is(button, strong)')].flatMap(({ firstChild: text }) =>
        [...text.data.matchAll(/\S+/g)].filter(({ 0: word, index }) => {
          const range = new Range();
          range.setStart(text, index);
          range.setEnd(text, index + word.length);
          return range.getClientRects().length > 1;
        }).map(String))`);

    await saveScreenshot(page, `summary-320-${factor}`, false);
    expect(brokenWords).toEqual([]);
    await expectNoOverflow(page);
  });
});
