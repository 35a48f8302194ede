import { captureWarnings } from '../../../support/capture-warnings.js';
import { useShop } from './shop.fixture.js';

const { start } = useShop();
const warnings = captureWarnings();

const callTogether = (count: number, call: (index: number) => Promise<unknown>) =>
  Promise.all(Array.from({ length: count }, (_, index) => call(index)));

describe('calls of a method with `batch` under another lock', () => {
  it('warn once if many queue for one key, and succeed under `strict`', async () => {
    const { shop, locks } = await start();
    const sell = (index: number) => locks.using(`buyer:${index}`, () => shop.sell(1, ['a']));
    await callTogether(15, sell);
    await callTogether(15, sell);
    expect(shop.runs).toHaveLength(30);
    expect(warnings).toEqual([
      expect.stringMatching(/^NESTJS_LOCKED_MODULE Calls of Service\.sell cannot share a run/),
    ]);
  });

  it('do not warn while few wait at a time, whether they succeed or fail', async () => {
    const { shop, locks } = await start();
    shop.during = (items) => (items[0] === '0' ? Promise.reject(new Error('declined')) : undefined);
    const sell = (index: number) => locks.using(`buyer:${index}`, () => shop.sell(1, [String(index % 2)]));
    for (let round = 0; round < 3; round++) await callTogether(10, (index) => sell(index).catch(String));
    expect([shop.runs.length, warnings]).toEqual([30, []]);
  });

  it('do not warn if their keys differ', async () => {
    const { shop, locks } = await start();
    await callTogether(15, (index) => locks.using(`buyer:${index}`, () => shop.sell(index, ['a'])));
    expect([shop.runs.length, warnings]).toEqual([15, []]);
  });

  it('do not warn if their caller holds that key', async () => {
    const { shop, locks } = await start();
    await locks.using('item:1', () => callTogether(15, () => shop.sell(1, ['a'])));
    expect([shop.runs.length, warnings]).toEqual([15, []]);
  });
});
