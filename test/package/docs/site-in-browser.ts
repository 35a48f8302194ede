/* Tests the built site in Chromium. If LOCKED_SCREENSHOTS names a folder, some tests save their screenshots there. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { launchChromium } from '../../support/launch-chromium.js';

/** What people search for, and the page or section below docs/ that must be the first result. */
const SEARCHES = Object.entries({
  timeout: 'guides/busy-lost-unavailable.html#timeout',
  retry: 'guides/busy-lost-unavailable.html#retry',
  409: 'guides/busy-lost-unavailable.html#retry',
  503: 'guides/busy-lost-unavailable.html',
  ttl: 'reference/leases.html',
  extend: 'reference/leases.html',
  expire: 'reference/leases.html#when-locks-expire',
  sigterm: 'operations/shutdown.html',
  install: 'guides/quick-start.html',
  mutex: 'guides/lock-a-method.html',
  unlock: 'guides/lock-service.html',
  reentrant: 'reference/nested-calls.html',
  deadlock: 'reference/keys.html#deadlock-detection',
  semaphore: 'recipes/shared-locks.html',
  cron: 'guides/cron-jobs.html',
  leader: 'recipes/leader-election.html',
  mock: 'guides/testing.html',
  idempotency: 'recipes/payments.html',
  redlock: 'recipes/migrating.html',
  stuck: 'operations/command-line.html#free-a-stuck-lock',
  typeorm: 'integrations/typeorm.html',
  postgres: 'backends/sql.html',
  redis: 'backends/redis.html',
  // Exact names still find the reference.
  LockModuleOptions: 'api/nestjs-locked.html#lockmoduleoptions',
  NESTJS_LOCKED_REDIS: 'reference/warnings.html#nestjs_locked_redis',
});

const listPages = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `${folder}/${name.replace(/md$/, 'html')}`);

/** Returns the start of the text of each matching element that scrolls sideways. */
const findOverflows = (page: Page, selector: string): Promise<string[]> =>
  page
    .locator(selector)
    .evaluateAll((elements: { scrollWidth: number; clientWidth: number; textContent: string }[]) =>
      elements.filter((box) => box.scrollWidth > box.clientWidth).map((box) => box.textContent.slice(0, 60)),
    );

/** Returns the link of the first result. The search box must be open. */
async function search(page: Page, words: string): Promise<string | null> {
  const [input, first] = [page.locator('#localsearch-input'), page.locator('a.result').first()];
  await input.clear();
  await first.waitFor({ state: 'detached' });
  await input.fill(words);
  return await first.getAttribute('href');
}

async function saveScreenshot(page: Page, name: string, fullPage = false): Promise<void> {
  const folder = process.env['LOCKED_SCREENSHOTS'];
  if (folder) await page.screenshot({ path: join(folder, `${name}.png`), fullPage, animations: 'disabled' });
}

/** @param base the path for which the site in `folder` is built */
export function describeSiteInBrowser(folder: string, base: string): void {
  const baseURL = `http://127.0.0.1${base}`;
  let browser: Browser;

  async function newPage(width: number, javaScriptEnabled = true): Promise<Page> {
    const page = await browser.newPage({ baseURL, viewport: { width, height: 800 }, javaScriptEnabled });
    // Every request is answered from the folder, so no server is needed.
    await page.route('**/*', (route, request) =>
      route.fulfill({ path: join(folder, new URL(request.url()).pathname.slice(base.length) || 'index.html') }),
    );
    return page;
  }

  async function openHome(width: number): Promise<Page> {
    const page = await newPage(width);
    await page.goto('./');
    await page.waitForFunction('document.querySelector("#app").__vue_app__ !== undefined');
    return page;
  }

  describe('in Chromium', () => {
    beforeAll(async () => void (browser = await launchChromium()), 300_000);
    afterAll(() => browser.close());

    describe('at 1280 px', () => {
      let page: Page;
      beforeAll(async () => void (page = await newPage(1280, false)));

      it.each([
        'index.html',
        ...['docs/guides', 'docs/integrations', 'docs/recipes', 'docs/operations', 'docs/backends'].flatMap(listPages),
      ])('no code block or table of %s scrolls sideways', async (path) => {
        await page.goto(path);
        // Headless Chromium hides the scrollbar, which takes 15 px in a desktop browser.
        await page.evaluate('document.body.style.paddingRight = "15px"');
        expect(await findOverflows(page, 'html, pre, table')).toEqual([]);
      });

      it('the sidebar lists every page of the API reference', async () => {
        await page.goto('docs/api/nestjs-locked.html');
        const links = await page.locator('.VPSidebar a[href*="/api/"]').all();
        const targets = await Promise.all(links.map((link) => link.getAttribute('href')));
        expect(new Set(targets)).toEqual(new Set(listPages('docs/api').map((path) => base + path)));
      });
    });

    it.each([1280, 360])(
      'at %i px, the landing page leads to the quick start, and the search to a guide',
      async (width) => {
        const page = await openHome(width);
        expect(await page.locator('.example').innerText()).toMatch(/@Locked\(.*LockModule\.forRoot\(/s);
        expect(await findOverflows(page, 'html')).toEqual([]);
        await saveScreenshot(page, `landing-${width}`, true);

        await page.locator('.VPHero').getByRole('link', { name: 'Quick start' }).click();
        await page.getByRole('heading', { level: 1, name: 'Quick start' }).waitFor();
        expect(await findOverflows(page, 'html')).toEqual([]);
        await saveScreenshot(page, `guide-${width}`);

        await page.getByRole('button', { name: 'Search' }).click();
        await search(page, 'timeout');
        await saveScreenshot(page, `search-${width}`);
        await page.keyboard.press('Enter');
        await page.getByRole('heading', { level: 1, name: 'Busy, lost and unavailable' }).waitFor();
      },
      120_000,
    );

    describe('the first search result', () => {
      let page: Page;
      beforeAll(async () => {
        page = await openHome(1280);
        await page.getByRole('button', { name: 'Search' }).click();
      });

      it.each(SEARCHES)('for "%s" is %s', async (words, target) => {
        expect(await search(page, words)).toContain(`${base}docs/${target}`);
      });
    });
  });
}
