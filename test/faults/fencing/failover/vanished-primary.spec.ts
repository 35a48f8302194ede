// Runs the manual's advice: `maxHold` on a method with `transaction: true`.
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Locked, LockModule } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { fenceTableDdl } from '../../../../lib/fencing/index.js';
import { createLockTables } from '../../../support/fixtures/sql.fixture.js';
import { Gate } from '../../../support/gate.js';
import { PostgresReplication } from '../../../support/servers/postgres-replication.js';

@Injectable()
class ShopService {
  constructor(private readonly dataSource: DataSource) {}

  // The manual has 30 s.
  @Locked('item', { transaction: true, maxHold: '8s' })
  async sell(buyer: string, gate?: Gate): Promise<void> {
    await gate?.pass();
    await this.dataSource.query('INSERT INTO sales VALUES ($1)', [buyer]);
  }
}

function startInstance(url: string) {
  @Module({
    imports: [
      TypeOrmModule.forRoot({ type: 'postgres', url }),
      LockModule.forRoot({ backend: url, joinRepositories: true }),
    ],
    providers: [ShopService],
  })
  class ShopModule {}
  return NestFactory.createApplicationContext(ShopModule, { logger: false, abortOnError: false });
}

it('frees the key after maxHold, although the transaction hangs on a primary that has vanished', async () => {
  const servers = await PostgresReplication.start();
  await createLockTables(servers.primary);
  await servers.primary.createTable(fenceTableDdl('postgres'), 'nestjs_locked_fences');
  await servers.primary.createTable('CREATE TABLE sales (buyer text)', 'sales');
  const first = await startInstance(servers.url);
  const apps = [first];
  try {
    const gate = new Gate();
    const hanging = Promise.allSettled([first.get(ShopService).sell('ann', gate)]);
    await gate.entered;
    // No packet of the open connections arrives any more, not even a reset.
    servers.writer.freeze();
    gate.open();
    await servers.switchOver();
    const second = await startInstance(servers.url);
    apps.push(second);

    await second.get(ShopService).sell('bob');

    expect(await Promise.race([hanging, Promise.resolve('still hanging')])).toBe('still hanging');
    servers.writer.cut();
    expect(await hanging).toMatchObject([{ status: 'rejected', reason: { code: 'LOCK_LOST', reason: 'maxHold' } }]);
    expect(await servers.primary.administer((query) => query('SELECT buyer FROM sales'))).toEqual([{ buyer: 'bob' }]);
  } finally {
    servers.writer.cut();
    await Promise.all(apps.map((app) => app.close()));
    await servers.stop();
  }
}, 120_000);
