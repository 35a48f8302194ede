import type { Page } from 'playwright-core';
import { startDashboard } from './dashboard.fixture.js';
import { getKeys, getSection, isInView, newPage, openWithState, useBrowser } from './page.fixture.js';
import { createHolder, createLock, createWaiter, EMPTY_STATE } from './sample-state.js';

useBrowser();

const lockOf = (key: string, pid: number, token: string) =>
  createLock(key, [createHolder(1, 'Carts.edit', 12, { pid, token, instance: 'a4270f1c' })]);

const STATE = {
  ...EMPTY_STATE,
  locks: [
    lockOf('shop:cart:1427', 14, '1799427000000001'),
    lockOf('shop:file:my "best" photo\u202E', 4_271, '1799427000000002'),
    lockOf('shop:rate:5%', 4_271, '1799427000000003'),
    lockOf('shop:slot:mon%3A19%3A30', 1, '1799427000000004'),
    lockOf('shop:street:a%E2%80%93b%FF', 4_271, '1799427000000005'),
  ],
};

async function filterBy(page: Page, text: string): Promise<string[]> {
  await page.getByRole('searchbox').fill(text);
  return (await getKeys(page)).map((key) => key.split(':')[1]!);
}

describe('the filter', () => {
  it.each<[string, Record<string, string[]>]>([
    [
      'matches a number as a whole, except in a key',
      {
        427: ['cart'],
        4271: ['file', 'rate', 'street'],
        1799427000000003: ['rate'],
        1799: [],
        a427: ['cart', 'file', 'rate', 'slot', 'street'],
      },
    ],
    ['matches a process ID together with its name', { 'pid 1': ['slot'], 'edit PID  14': ['cart'], 'pid 427': [] }],
    [
      'finds a key that was pasted with its quotes',
      {
        '"shop:cart:1427"': ['cart'],
        ' "shop:cart:1427". ': ['cart'],
        "'shop:cart:1427'": ['cart'],
        [String.raw`"shop:file:my \"best\" photo\u202e"`]: ['file'],
        'file:my "best" photo': ['file'],
        [String.raw`"\x"`]: [],
      },
    ],
    [
      'finds a value with or without its escapes',
      { 'mon:19:30': ['slot'], 'mon%3A19': ['slot'], '5%': ['rate'], 'a–b': ['street'], '(': [] },
    ],
  ])('%s', async (_, expected) => {
    const { page } = await openWithState(STATE);
    const found: Record<string, string[]> = {};

    for (const text of Object.keys(expected)) found[text] = await filterBy(page, text);

    expect(found).toEqual(expected);
  });

  it.each([
    ['waiters', ['one', 'two']],
    ['permits', ['permit']],
    ['unknown holders', ['unnamed']],
  ])('finds a row with only one of the %s', async (text, keys) => {
    const holder = createHolder(1, 'Carts.edit', 12);
    const locks = [
      createLock('shop:one', [holder], [createWaiter(2, 'Carts.edit', 1, 3)]),
      createLock('shop:two', [holder], [createWaiter(2, 'Carts.edit', 2, 3)]),
      createLock('shop:permit', [{ ...holder, mode: 'shared', permits: 1 }]),
      { ...createLock('shop:unnamed', []), state: 'heldByUnknown' as const, unknownHolders: 1 },
    ];
    const { page } = await openWithState({ ...EMPTY_STATE, locks });

    expect(await filterBy(page, text)).toEqual(keys);
  });

  it('finds a claim whose key was pasted with its quotes', async () => {
    const { url, locks } = await startDashboard();
    await locks.claim('document:7', { owner: 'ann', ttl: '10m' });
    const page = await newPage();
    await page.goto(`${url}/locks`);

    await page.getByRole('searchbox').fill('"shop:document:7"');

    await getSection(page, 'Claims').getByText('ann').waitFor();
    expect(await getKeys(page, 'Claims')).toEqual(['shop:document:7']);
  });

  it('counts its rows, applies to the rows of a refresh, and brings all rows back', async () => {
    const { page, refreshWith } = await openWithState(STATE);
    const section = getSection(page, 'Locks');
    expect(await filterBy(page, 'order')).toEqual([]);
    expect(await section.innerText()).toMatch(/^Locks\s+0 of 5\s+No matches/);

    await refreshWith({ json: { ...STATE, locks: [...STATE.locks, lockOf('shop:order:1', 1, '1')] } });

    await section.getByText('1 of 6').waitFor();
    expect(await getKeys(page)).toEqual(['shop:order:1']);
    expect(await section.innerText()).not.toMatch(/No matches|shop:cart/);
    expect(await filterBy(page, '')).toHaveLength(6);
  });

  it('postpones the next refresh while the user is typing', async () => {
    const { page, server } = await openWithState(STATE);
    await page.clock.runFor(1_500);
    await filterBy(page, 'slot');
    await page.clock.runFor(1_500);
    server.response = { json: { ...STATE, kind: 'refreshed' } };

    await page.clock.runFor(500);

    await page.getByText('Backend: refreshed').waitFor();
    expect(server.requests).toBe(2);
  });

  it('refreshes within 4 s although the user keeps typing', async () => {
    const { page, server } = await openWithState(STATE);
    server.response = { json: { ...STATE, kind: 'refreshed' } };

    for (const letter of 'shop:car') {
      await page.getByRole('searchbox').press(letter);
      await page.clock.runFor(500);
    }

    await page.getByText('Backend: refreshed').waitFor();
    expect(await page.getByRole('searchbox').inputValue()).toBe('shop:car');
  });

  it('keeps the rows themselves, because building a thousand takes too long for a keystroke', async () => {
    const { page } = await openWithState(STATE);
    await page.evaluate(`window.row = document.querySelector('tbody')`);

    await filterBy(page, 'slot');
    await filterBy(page, '');

    expect(await page.evaluate('row.isConnected')).toBe(true);
  });
});

describe('with many rows', () => {
  const locks = Array.from({ length: 400 }, (_, index) => ({
    ...lockOf(`shop:cart:${index}`, 1, '1'),
    waiting: 1,
    longestWaitMs: index === 350 ? 9_000 : 2_000,
  }));

  it('the filter brings all rows back in steps, unless it changes again', async () => {
    const { page } = await openWithState({ ...EMPTY_STATE, locks });

    for (const text of ['none', 'cart', 'cart:350']) await filterBy(page, text);
    await page.clock.runFor(200);
    expect(await getKeys(page)).toEqual(['shop:cart:350']);

    await filterBy(page, '');
    await page.clock.runFor(200);
    expect(await getKeys(page)).toHaveLength(400);
  });

  it('a tile leads to a hidden row that the browser has not laid out yet', async () => {
    const { page } = await openWithState({ ...EMPTY_STATE, locks });
    await filterBy(page, 'none');

    await page.getByRole('button', { name: 'Waiters' }).click();

    expect(await isInView(page.getByText('shop:cart:350'))).toBe(true);
  });
});
