import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Locked, type LockPreset } from 'nestjs-locked';
import { fenceEntity } from 'nestjs-locked/typeorm';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';
import { callWhileHeldAndFree } from '../../../support/nest/application.js';
import { useApplications } from './fixtures.js';

const { start } = useApplications();
let folder: string;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'presets-'));
});
afterEach(() => rm(folder, { recursive: true }));

class Stock {
  @Locked('stock', { preset: 'checkout', transaction: true })
  async sell(buyers: string[]): Promise<string[]> {
    return buyers;
  }

  @Locked('stock', { preset: 'checkout', transaction: true, batch: 10 })
  async sellInBatch(buyers: string[]): Promise<string[]> {
    return buyers;
  }
}

/** The module's `wait` alone would refuse the batch at startup, and would give a call LOCK_BUSY. */
function startShop(checkout: LockPreset, wait = 0) {
  const database = TypeOrmModule.forRoot({
    type: 'better-sqlite3',
    driver: sqliteDriver(),
    database: join(folder, 'shop.db'),
    entities: [fenceEntity('sqlite')],
    synchronize: true,
  });
  return start({ strict: true, wait, presets: { checkout } }, { imports: [database], providers: [Stock] });
}

it.each(['sell', 'sellInBatch'] as const)('applies a preset to %s(), which has a transaction', async (method) => {
  const app = await startShop({ wait: 20 });
  const sell = () => app.get(Stock)[method](['ann']);
  expect(await callWhileHeldAndFree(app, 'stock', sell)).toEqual(['LOCK_TIMEOUT', ['ann']]);
});

it('refuses a batch whose preset does not wait', async () => {
  await expect(startShop({ wait: 0 }, 1_000)).rejects.toThrow('of Stock.sellInBatch requires a `wait` above 0');
});
