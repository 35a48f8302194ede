// A registered Prisma client, and Drizzle on a joined pool. All queries go to the client that a service would inject.
import { joinTransactions, pgTransactions, prismaTransactions } from 'nestjs-locked/fencing';
import { Pool } from 'pg';
import { importTool } from '../../../support/fencing/open-client.mjs';

export async function openJoinedPrisma(url, poolSize) {
  const prisma = await (await importTool('prisma/open-prisma.mjs')).openPrisma(url, poolSize);
  const transactions = prismaTransactions(prisma);
  return {
    client: prisma,
    close: () => prisma.$disconnect(),
    transactions,
    query: async (tx, sql) => await tx.$queryRawUnsafe(sql),
    transaction: transactions.transaction,
    savepoint: (tx, work) => tx.$transaction(work),
  };
}

export async function openJoinedDrizzle(url, poolSize) {
  const pool = joinTransactions(new Pool({ connectionString: url, max: poolSize }));
  const db = (await import('drizzle-orm/node-postgres')).drizzle(pool);
  return {
    client: db,
    close: () => pool.end(),
    transactions: pgTransactions(pool),
    query: (tx, sql) => tx.execute(sql).execute(),
    transaction: (work) => db.transaction(work),
    savepoint: (tx, work) => tx.transaction(work),
  };
}
