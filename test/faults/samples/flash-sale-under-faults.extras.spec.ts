import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { now, periodSince } from '../../support/timing/period.js';
import { MAX_ATTEMPTS, type RequiredStall, retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { IS_FULL_RUN, rounds, firstInQuickRun } from '../../support/rounds.js';
import type { SaleRun } from '../../support/processes/flash-sale.js';
import { SALE_BACKENDS, type SaleBackendKind } from './sale.backends.js';
import { getSaleTimeout, type Scale, sellUnderFaults, type SaleUnderFaults } from './sale.under-faults.js';
import { printNote } from '../../support/print-note.js';

const {
  SALE_BUYERS = '2000',
  // Up to 250 payments end together, so a small stock would sell out before the faults.
  SALE_STOCK = '1000',
  SALE_ACCIDENTS = String(rounds('saleFaults')),
  SALE_SEED = '1',
} = process.env;

/** For a full-scale run: `SALE_BUYERS=20000 SALE_STOCK=1000 SALE_ACCIDENTS=6 npx jest flash-sale-under-faults`. */
const SCALE: Scale = {
  buyers: Number(SALE_BUYERS),
  stock: Number(SALE_STOCK),
  faults: Number(SALE_ACCIDENTS),
  seed: Number(SALE_SEED),
};

/** The sample's error when the stock sold out before a delayed worker could be paused during an order. */
const MISSED_PAUSE = /sale ended before a worker could be paused/;
/** An estimate of how long the other workers need to sell the remaining stock. */
const SELL_OUT_MS = 1_000;
/** An estimate of how long a busy machine needs to inject one fault. */
const INJECTION_MS = 5_000;

/** Covers all attempts of a sale, including the startup of its servers. */
const TEST_TIMEOUT_MS = MAX_ATTEMPTS * (getSaleTimeout(SCALE) + 120_000);

describe('F01, F02, F40: a flash sale during which workers are killed and paused, and the lock backend restarts', () => {
  it.each(firstInQuickRun(SALE_BACKENDS))(
    'sells exactly the stock, and at most one item per buyer: locks in $name',
    async (kind) => {
      const { run, totals, soldAtKill } = await sell(kind, 'locked');

      expect(totals).toEqual({ sold: SCALE.stock, left: 0, duplicates: 0 });
      expect(run).toMatchObject({ ...totals, oversold: 0, killed: SCALE.faults });
      // Check that the faults had an effect: every paused worker resumed after others had sold, and the backend was
      // killed before the stock ran out.
      expect(run.staleWrites).toEqual(Array(SCALE.faults).fill('refused'));
      if (kind.name !== 'sqlite') expect(soldAtKill).toBeLessThan(SCALE.stock);
    },
    TEST_TIMEOUT_MS,
  );

  // The unsafe modes only run with all rounds. flash-sale.spec.ts and flash-sale-single-fault.spec.ts always cover
  // them.
  if (IS_FULL_RUN) {
    it.each(['unguarded', 'unlocked'] as const)(
      'oversells under the same faults in %s mode',
      async (mode) => {
        const { run, totals } = await sell(
          SALE_BACKENDS.find(({ name }) => name === 'redis')!,
          mode,
        );

        expect(totals.sold).toBeGreaterThan(SCALE.stock);
        expect(run.killed).toBe(SCALE.faults);
        expect(run.staleWrites).toContain('written');
      },
      TEST_TIMEOUT_MS,
    );
  }
});

function sell(kind: SaleBackendKind, mode: SaleRun['mode']): Promise<SaleUnderFaults> {
  return retryOnStall(() => sellOnce(kind, mode));
}

async function sellOnce(kind: SaleBackendKind, mode: SaleRun['mode']): Promise<SaleUnderFaults> {
  const folder = await mkdtemp(join(tmpdir(), 'flash-sale-faults-'));
  try {
    const backend = await kind.start(folder);
    const startedAt = now();
    const getRequiredStall = (): RequiredStall => ({
      delayMs: SELL_OUT_MS,
      during: [periodSince(startedAt)],
      withinMs: INJECTION_MS,
    });
    try {
      const sale = await sellUnderFaults(backend, folder, mode, SCALE);
      if ('SALE_BUYERS' in process.env) printNote(`${kind.name}, ${mode}: ${JSON.stringify(sale)}`);
      if (mode !== 'locked' && sale.run.killed !== SCALE.faults)
        throw new TimingFailure('The sale ended before the last worker was killed', getRequiredStall());
      return sale;
    } catch (error) {
      if (!MISSED_PAUSE.test(String(error))) throw error;
      if (mode === 'locked')
        expect(await backend.database.readTotals()).toEqual({ sold: SCALE.stock, left: 0, duplicates: 0 });
      throw new TimingFailure('The sale ended before a worker was paused', getRequiredStall(), { cause: error });
    } finally {
      await backend.server?.stop();
    }
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
