import { Inject, Injectable } from '@nestjs/common';
import { eq } from 'drizzle-orm';
import { drizzle, type NodePgDatabase } from 'drizzle-orm/node-postgres';
import { integer, pgTable } from 'drizzle-orm/pg-core';
import { Locked } from 'nestjs-locked';
import { joinTransactions, pgTransactions } from 'nestjs-locked/fencing';
import { Pool } from 'pg';
import { POOL_OPTIONS, run } from '../run.js';

const accounts = pgTable('accounts', { id: integer().primaryKey(), balance: integer().notNull() });

@Injectable()
class BankService {
  constructor(@Inject('DRIZZLE') private readonly db: NodePgDatabase) {}

  @Locked('account:<id>', { transaction: true, wait: '1m' })
  async deposit(id: number, amount: number, afterRead?: () => void) {
    const [account] = await this.db.select().from(accounts).where(eq(accounts.id, id));
    afterRead?.();
    const balance = account.balance + amount;
    await this.db.update(accounts).set({ balance }).where(eq(accounts.id, id));
    if (balance < 0) throw new Error('overdrawn');
  }
}

const providers = [
  { provide: Pool, useFactory: () => joinTransactions(new Pool(POOL_OPTIONS)) },
  { provide: 'DRIZZLE', inject: [Pool], useFactory: (pool: Pool) => drizzle(pool) },
];
await run(BankService, providers, Pool, pgTransactions);
