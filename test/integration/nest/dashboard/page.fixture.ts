// Opens the page in Chromium, or in the program that LOCKED_CHROMIUM names. If LOCKED_SCREENSHOTS names a folder, the
// specs save their screenshots there. Its dashboard.png belongs in docs/images, and needs the font Inter.

import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import type { DashboardState } from '../../../../lib/nest/dashboard/dashboard.messages.js';
import { launchChromium } from '../../../support/launch-chromium.js';
import { closeDashboards, startDashboard } from './dashboard.fixture.js';
import { NOW } from './sample-state.js';

let browser: Browser;
/** Uncaught errors and violations of the Content-Security-Policy. */
let pageErrors: string[];

/** Starts the browser for the calling spec. After each test, closes its pages and dashboards. */
export function useBrowser(): void {
  beforeAll(async () => void (browser = await launchChromium()), 300_000);
  afterAll(() => browser.close());
  beforeEach(() => void (pageErrors = []));
  afterEach(async () => {
    await Promise.all(browser.contexts().map((context) => context.close()));
    await closeDashboards();
    expect(pageErrors).toEqual([]);
  });
}

export const getBrowser = (): Browser => browser;

export async function newPage(options: BrowserContextOptions = {}): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, timezoneId: 'UTC', ...options });
  page.setDefaultTimeout(15_000);
  page.on('pageerror', ({ message }) => pageErrors.push(message));
  page.on('console', (message) => /Content.Security|Trusted/.test(message.text()) && pageErrors.push(message.text()));
  return page;
}

/** Opens the real page with an invented state. Its clock is stopped, so it refreshes only when the test says so. */
export async function openWithState(state: DashboardState, options?: BrowserContextOptions) {
  const [{ url }, page] = await Promise.all([startDashboard(), newPage(options)]);
  const server = { response: { json: state } as object, requests: 0 };
  await page.route('**/api/state?*', (route) => {
    server.requests++;
    return route.fulfill(server.response);
  });
  await page.clock.install({ time: NOW - 3_600_000 });
  await page.clock.pauseAt(NOW);
  await page.goto(`${url}/locks`);
  await page.locator('#status time').waitFor({ state: 'attached' });
  const refreshWith = async (response: object): Promise<void> => {
    server.response = response;
    await page.clock.runFor(2_000);
  };
  return { page, server, refreshWith };
}

export const getSection = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true });
export const getKeys = (page: Page, section = 'Locks'): Promise<string[]> =>
  getSection(page, section).locator('tbody:not([hidden]) th .key').allTextContents();
export const getFigures = (page: Page): Promise<string[]> => page.locator('#summary strong').allTextContents();
export const getFocusedName = (page: Page): Promise<unknown> =>
  page.evaluate('document.activeElement.ariaLabel ?? document.activeElement.id');

export async function expectNoOverflow(page: Page): Promise<void> {
  const overflowing = await page.evaluate(`
    [...document.querySelectorAll('html, section, dialog, td, th')]
      .filter((element) => element.scrollWidth > element.clientWidth)
      .map((element) => element.tagName + ' ' + element.textContent.slice(0, 40))`);
  expect(overflowing).toEqual([]);
}

export async function saveScreenshot(page: Page, name: string, fullPage = true): Promise<void> {
  const folder = process.env['LOCKED_SCREENSHOTS'];
  if (folder) await page.screenshot({ path: join(folder, `${name}.png`), fullPage });
}

/** Returns the labels in the status column, by the key of the job. */
export async function getJobStates(page: Page): Promise<Record<string, string>> {
  return await page.evaluate(`Object.fromEntries(
    [...document.querySelectorAll('table.jobs tbody')].map((row) => [
      row.dataset.id,
      [...row.querySelectorAll('[data-heading=Status] .badge')].map((badge) => badge.textContent).join(', '),
    ]),
  )`);
}

export async function isInView(locator: Locator): Promise<boolean> {
  const box = await locator.boundingBox();
  return box !== null && box.y >= 0 && box.y + box.height <= locator.page().viewportSize()!.height;
}
