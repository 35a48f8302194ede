// What the page and the command line say about the blocking chains of real calls.
import type { Page } from 'playwright-core';
import type { CallOptions, Locker, LockInspection } from '../../../../lib/core/index.js';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { runCli } from '../../../support/cli/cli-process.js';
import { Lockers } from '../../../support/cli/lockers.js';
import { gate, watch } from '../../../support/core/fixture.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { closeDashboards, startDashboard } from './dashboard.fixture.js';
import { expectNoOverflow, getSection, newPage, saveScreenshot, useBrowser } from './page.fixture.js';

const TIMEOUT_MS = 90_000;
/** Keeps a revoked grant on its key until the test has ended. */
const LONG = { lease: '5m', wait: '5m' } as const;

useBrowser();

describe('on the page and in the command line', () => {
  const lockers = new Lockers();
  let server: RedisServer;
  let web1: Locker;
  let web2: Locker;
  let operator: Locker;
  /** Lets the holders make their nested requests. */
  let requests: ReturnType<typeof gate>;

  beforeEach(async () => {
    server = await startRedis();
    const open = (instance: string) => lockers.open(server.url, { namespace: 'shop', instance, checkOrder: false });
    [web1, web2, operator] = [await open('web-1'), await open('web-2'), await open('operator')];
    requests = gate();
  }, TIMEOUT_MS);
  afterEach(async () => {
    await lockers.stop();
    await closeDashboards();
    await server.stop();
  });

  /** Resolves when `key` is held. The holder later requests each key of `next`, and awaits them all. */
  function hold(locker: Locker, key: string, options: CallOptions, next: Record<string, CallOptions>): Promise<void> {
    return new Promise((onHeld) => {
      const work = async () => {
        onHeld();
        await requests.opened;
        await Promise.all(
          Object.entries(next).map(([other, kind]) => locker.using(other, { ...LONG, ...kind }, () => 0)),
        );
      };
      watch(locker.using(key, { ...LONG, ...options }, work));
    });
  }

  async function untilWaiting(...keys: string[]): Promise<void> {
    const isWaiting = ({ holders }: LockInspection) => holders.some(({ waitsFor }) => waitsFor.length > 0);
    requests.open();
    for (const key of keys) await Lockers.untilVisible(operator, key, isWaiting);
  }

  /** Returns the text of the chains on a new page, and the output of `list` without its line breaks. */
  async function look(name: string): Promise<{ page: Page; diagram: string; terminal: string }> {
    const locks = { backend: server.url, namespace: 'shop' };
    const { url } = await startDashboard({ locks, dashboard: { allowRevoke: true } });
    const page = await newPage();
    await page.goto(`${url}/locks`);
    const diagram = await getSection(page, 'Blocking chains').innerText();
    await saveScreenshot(page, `chains-${name}`);
    await page.setViewportSize({ width: 320, height: 640 });
    await saveScreenshot(page, `chains-${name}-320`);
    await expectNoOverflow(page);

    const { stdout } = await runCli(['list', '--url', server.url]);
    return { page, diagram: diagram.replaceAll(/\s+/g, ' '), terminal: stdout.replaceAll(/\s+/g, ' ') };
  }

  async function readDialog(page: Page, key: string, instance: string): Promise<string> {
    await page.getByRole('button', { name: `Revoke shop:${key} from ${instance}` }).click();
    const text = await page.getByRole('dialog').innerText();
    await saveScreenshot(page, `chains-dialog-${key}-${instance}`, false);
    await page.keyboard.press('Escape');
    return text.replaceAll(/\s+/g, ' ');
  }

  it(
    'a deadlock names the reader that waits, and not the oldest one',
    async () => {
      await web1.acquire('catalog', { ...LONG, mode: 'shared', method: 'Catalog.export' });
      await hold(web1, 'catalog', { mode: 'shared', method: 'Catalog.price' }, { rate: {} });
      await hold(web2, 'rate', { method: 'Rates.update' }, { catalog: {} });
      await untilWaiting('catalog', 'rate');

      const { diagram, terminal } = await look('reader');

      expect((await operator.inspect('catalog')).holders).toMatchObject([{ callers: 2 }]);
      expect(diagram).toContain('shop:catalog Catalog.price web-1');
      expect(terminal).toMatch(/shop:catalog held by Catalog.price \([^)]+\), which waits for shop:rate/);
    },
    TIMEOUT_MS,
  );

  it(
    'a chain does not claim which reader waits for a key, if the readers wait for several',
    async () => {
      await web2.acquire('file', { method: 'Files.scan' });
      await hold(web1, 'catalog', { mode: 'shared', method: 'Catalog.export' }, { file: {} });
      await hold(web1, 'catalog', { mode: 'shared', method: 'Catalog.price' }, { rate: {} });
      await hold(web2, 'rate', { method: 'Rates.update' }, { catalog: {} });
      await untilWaiting('catalog', 'rate');
      await Lockers.untilVisible(operator, 'catalog', ({ holders }) => holders[0]?.waitsFor.length === 2);

      const { diagram, terminal } = await look('readers');

      for (const text of [diagram, terminal])
        expect(text).toMatch(/Catalog.export .*or another reader in that process/);
    },
    TIMEOUT_MS,
  );

  it.each([
    [
      'order',
      "These holders have requested each other's keys. That is a deadlock only if each one awaits its request.",
    ],
    ['mail', 'This holder has requested its own key. That is a deadlock only if it awaits the request.'],
  ])(
    'a call for %s that a timer starts without awaiting it is not called a certain deadlock',
    async (key, explanation) => {
      if (key === 'mail') allowWarnings(/does not seem to await it/);
      const end = gate();
      const calls: Promise<unknown>[] = [];
      if (key === 'order') await hold(web2, 'order', { method: 'Orders.place' }, { mail: {} });
      const send = web1.using('mail', { method: 'Mail.send' }, async () => {
        setTimeout(() => calls.push(web1.using(key, LONG, () => 'done')), 0);
        requests.open();
        await end.opened;
      });
      await requests.opened;
      await untilWaiting('mail', key);

      const { page, diagram, terminal } = await look(`timer-${key}`);

      for (const text of [diagram, terminal]) expect(text).toContain(explanation);
      expect(`${await page.getByRole('main').innerText()} ${terminal}`).not.toMatch(/Deadlock|Known|can continue/);
      end.open();
      expect(await Promise.all([send, ...calls])).toEqual([undefined, 'done']);
    },
    TIMEOUT_MS,
  );

  it(
    'a chain through two permits leads to the holder that does not wait',
    async () => {
      await hold(web1, 'partner', { permits: 2, method: 'Quotes.save' }, { quote: {} });
      await web2.acquire('partner', { permits: 2, method: 'Quotes.hang' });
      await hold(web2, 'quote', { method: 'Quotes.refresh' }, { partner: { permits: 2 } });
      await untilWaiting('partner', 'quote');

      const { page, diagram, terminal } = await look('permits');

      expect(diagram).toContain('shop:partner Last known blocker Quotes.hang');
      expect(terminal).toMatch(/held by Quotes.hang \([^)]+\), which is the last known blocker/);
      const advice = /Check the last known blocker first: shop:partner Quotes.hang web-2/;
      expect(await readDialog(page, 'partner', 'web-1')).toMatch(advice);
      expect(await readDialog(page, 'quote', 'web-2')).toMatch(advice);
    },
    TIMEOUT_MS,
  );

  describe('with two cycles that share a key', () => {
    const pending = 'A grant of this cycle is already being revoked. Wait until its key has passed on';

    beforeEach(async () => {
      await hold(web1, 'a', { method: 'Accounts.split' }, { b: {}, c: {} });
      await hold(web2, 'b', { method: 'Accounts.refund' }, { a: {} });
      await hold(web2, 'c', { method: 'Accounts.close' }, { a: {} });
      await untilWaiting('a', 'b', 'c');
    }, TIMEOUT_MS);

    it(
      'one revocation is not promised to be enough',
      async () => {
        const { page, diagram, terminal } = await look('two-cycles');

        expect(await readDialog(page, 'b', 'web-2')).toMatch(/revoke only one grant.*another cycle can remain/);
        expect(diagram + terminal).not.toContain(pending);
      },
      TIMEOUT_MS,
    );

    it(
      'a chain that ends in the cycle has no last known blocker',
      async () => {
        const { page, diagram, terminal } = await look('two-cycles');

        expect(diagram + terminal).not.toMatch(/last known blocker/i);
        expect(terminal).toContain('which is part of a probable deadlock');
        expect(await readDialog(page, 'c', 'web-2')).toContain('behind a probable deadlock');
      },
      TIMEOUT_MS,
    );

    it(
      'a revocation is shown to the next operator',
      async () => {
        const { holders } = await operator.inspect('b');
        await operator.revoke('b', { id: holders[0]!.id, reason: 'A deadlock' });

        const { page, diagram, terminal } = await look('revoked');

        const { stdout } = await runCli(['revoke', 'shop:a', '--url', server.url]);
        const dialogs = [await readDialog(page, 'a', 'web-1'), await readDialog(page, 'c', 'web-2')];
        for (const text of [diagram, terminal, stdout.replaceAll(/\s+/g, ' '), ...dialogs])
          expect(text).toContain(pending);
        expect(dialogs[0]).not.toContain('revoke only one grant');
        expect(diagram).toContain('shop:b Revoked Accounts.refund');
        expect(terminal).toMatch(/held by Accounts.refund \([^)]+, revoked\)/);
      },
      TIMEOUT_MS,
    );
  });
});
