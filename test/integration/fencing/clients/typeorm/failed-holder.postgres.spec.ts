// The rule is in test/unit/core/failed-holder.spec.ts. In a transaction, the holder throws before its ROLLBACK.

import { setTimeout as delay } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { Locked } from 'nestjs-locked';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { FencingFixture } from '../../../../support/fencing/fencing.fixture.js';
import { boot } from '../../../../support/nest/application.js';

@Injectable()
class Shop {
  auditing: Promise<unknown> | undefined;

  @Locked('stock', { transaction: true })
  async sell(durationMs: number): Promise<void> {
    this.auditing = this.audit().catch((error: unknown) => error);
    if (durationMs > 0) await delay(durationMs);
    throw new Error('sold out');
  }

  @Locked('stock')
  async audit(): Promise<string> {
    return 'audited';
  }
}

allowWarnings(/does not seem to await it/);

describe('an unawaited call of a method whose transaction rolls back', () => {
  let fixture: FencingFixture;
  let app: Awaited<ReturnType<typeof boot>>;
  let shop: Shop;

  beforeAll(async () => (fixture = await FencingFixture.start('postgres')), 120_000);
  beforeEach(async () => {
    app = await boot({ imports: [TypeOrmModule.forRoot(fixture.options())], providers: [Shop] });
    shop = app.get(Shop);
  });
  afterEach(() => app.close());
  afterAll(() => fixture.stop());

  it('is refused if the method throws after 800 ms', async () => {
    await expect(shop.sell(800)).rejects.toThrow('sold out');
    expect(await shop.auditing).toMatchObject({ message: expect.stringContaining('has thrown while') });
  });

  it('runs if the method throws at once, and only its ROLLBACK is slow', async () => {
    app.get(DataSource).subscribers.push({ beforeTransactionRollback: () => delay(800) });
    await expect(shop.sell(0)).rejects.toThrow('sold out');
    expect(await shop.auditing).toBe('audited');
  });
});
