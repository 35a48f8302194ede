import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { MAX_ATTEMPTS, retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { isWhole, rounds, some } from '../../support/rounds.js';
import type { SaleRun } from '../../support/processes/flash-sale.js';
import { SALE_STORES, type SaleStoreKind } from './sale.stores.js';
import { boundOf, type Scale, sellUnderFaults, type SaleUnderFaults } from './sale.under-faults.js';

const {
  SALE_BUYERS = '400',
  SALE_STOCK = '120',
  SALE_ACCIDENTS = String(rounds('saleAccidents')),
  SALE_SEED = '1',
} = process.env;

/** In full: `SALE_BUYERS=20000 SALE_STOCK=1000 SALE_ACCIDENTS=6 npx jest flash-sale-under-faults`. */
const SCALE: Scale = {
  buyers: Number(SALE_BUYERS),
  stock: Number(SALE_STOCK),
  accidents: Number(SALE_ACCIDENTS),
  seed: Number(SALE_SEED),
};

/** The sample's error when the stock sold out before a delayed worker could be stopped in the middle of an order. */
const MISSED_PAUSE = /was to be stopped never sold/;
/** An estimate of how long the other workers need to sell the remaining stock. */
const SELL_OUT_MS = 1_000;

/** For the sales, and for their servers. */
const BOUND_MS = MAX_ATTEMPTS * (boundOf(SCALE) + 120_000);

describe('F01, F02, F40: workers killed and stopped, and the lock store killed and restarted, in mid-sale', () => {
  it.each(some(SALE_STORES))(
    'sold and left are the stock, and no buyer has two: locks in $name',
    async (kind) => {
      const { run, books, soldAtKill } = await sell(kind, 'locked');

      expect(books).toEqual({ sold: SCALE.stock, left: 0, duplicates: 0 });
      expect(run).toMatchObject({ ...books, oversold: 0, killed: SCALE.accidents });
      // That it came to pass: every one who was stopped woke up when others had sold, and some were sold thereafter.
      expect(run.staleWrites).toEqual(Array(SCALE.accidents).fill('refused'));
      if (kind.name !== 'sqlite') expect(soldAtKill).toBeLessThan(SCALE.stock);
    },
    BOUND_MS,
  );

  // Of these, flash-sale.spec shows one of each every time.
  if (isWhole) {
    it.each(['unguarded', 'unlocked'] as const)(
      'the same sale %s sells more than there is',
      async (mode) => {
        const { run, books } = await sell(
          SALE_STORES.find(({ name }) => name === 'redis')!,
          mode,
        );

        expect(books.sold).toBeGreaterThan(SCALE.stock);
        expect(run.killed).toBe(SCALE.accidents);
        expect(run.staleWrites).toContain('written');
      },
      BOUND_MS,
    );
  }
});

function sell(kind: SaleStoreKind, mode: SaleRun['mode']): Promise<SaleUnderFaults> {
  return retryOnStall(async () => {
    const sale = await sellOnce(kind, mode);
    if (mode !== 'locked' && sale.run.killed !== SCALE.accidents)
      throw new TimingFailure('The sale ended before the last worker was killed', { delayMs: SELL_OUT_MS });
    return sale;
  });
}

async function sellOnce(kind: SaleStoreKind, mode: SaleRun['mode']): Promise<SaleUnderFaults> {
  const folder = await mkdtemp(join(tmpdir(), 'flash-sale-faults-'));
  try {
    const store = await kind.start(folder);
    try {
      const sale = await sellUnderFaults(store, folder, mode, SCALE);
      if ('SALE_BUYERS' in process.env) console.log(`${kind.name}, ${mode}: ${JSON.stringify(sale)}`);
      return sale;
    } catch (error) {
      if (!MISSED_PAUSE.test(String(error))) throw error;
      if (mode === 'locked')
        expect(await store.database.books()).toEqual({ sold: SCALE.stock, left: 0, duplicates: 0 });
      throw new TimingFailure('The sale ended before a worker was stopped', { delayMs: SELL_OUT_MS }, { cause: error });
    } finally {
      await store.server?.stop();
    }
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
