// Runs the example of "A lock inside your own transaction".
import type { Type } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { useBank } from '../../support/fencing/bank.fixture.js';
import { readCodeBlocks } from '../../support/manual.js';
import { boot } from '../../support/nest/application.js';
import { importCode } from './import-example.js';

interface Accounts {
  deposit(id: number, amount: number): Promise<void>;
}

const bank = useBank('postgres');

it('stores five parallel deposits', async () => {
  const [code] = await readCodeBlocks('docs/reference/outer-transactions.md', 'A lock inside your own transaction');
  const { AccountsService } = await importCode<{ AccountsService: Type<Accounts> }>(String(code));
  const dataSource = await new DataSource({ type: 'postgres', url: bank.url }).initialize();
  const app = await boot({ providers: [AccountsService, { provide: DataSource, useValue: dataSource }] });

  try {
    await Promise.all([1, 2, 3, 4, 5].map((amount) => app.get(AccountsService).deposit(1, amount)));
    expect(await bank.balances()).toEqual([115, 100, 100]);
  } finally {
    await app.close();
    await dataSource.destroy();
  }
});
