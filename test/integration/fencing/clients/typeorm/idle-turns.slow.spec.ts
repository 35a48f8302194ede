// With `joinRepositories`, the trivial query at the start of a turn belongs to no query runner.
import { setTimeout as sleep } from 'node:timers/promises';
import type { INestApplicationContext } from '@nestjs/common';
import { memory } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { defineService } from '../../../../support/fencing/rules/method.rules.js';
import { boot } from '../../../../support/nest/application.js';

describe.each(['postgres', 'mariadb'] as const)('parts that wait for their turn on %s', (type) => {
  const bank = useBank(type);
  let source: DataSource;
  let app: INestApplicationContext;

  afterEach(async () => {
    await app.close();
    await source.destroy();
  });

  it("commit while another runner's savepoint is open", async () => {
    source = await new DataSource({ type, url: bank.url }).initialize();
    const Service = defineService();
    const providers = [Service, { provide: DataSource, useValue: source }];
    app = await boot({ providers }, { backend: memory(), lease: '5s' });
    const service = app.get(Service);
    await service.outer(async () => {
      const runner = source.createQueryRunner();
      await runner.startTransaction();
      const write = () => runner.query('UPDATE accounts SET balance = 0 WHERE id = 1');
      await Promise.all([service.inner('a', () => sleep(600)), service.inner('b', write)]);
      await runner.commitTransaction();
      await runner.release();
    });
    expect(await bank.balances()).toEqual([0, 100, 100]);
  });
});
