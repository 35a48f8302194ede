import { EntitySchema, MikroORM, RequestContext } from '@mikro-orm/postgresql';
import { Injectable } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { afterCommit, Locked } from 'nestjs-locked';
import { fencedTransaction, mikroOrmTransactions, pgTransactions } from 'nestjs-locked/fencing';
import pg from 'pg';
import { DataSource, type EntityManager } from 'typeorm';
import { Item } from '../../sql/support/item.entity.js';
import { noWork } from '../tools.js';
import { type Trial, use, type Use, type Uses } from '../trial.js';

/** The number of rows in the table `stock`. */
export const PRODUCTS = 5_000;

/** Waiting for the disk costs no CPU time, and would only make the benchmark longer. */
const NO_FLUSH = { options: '-c synchronous_commit=off' };

@Injectable()
class Shop {
  @Locked('item:<id>', { transaction: true })
  async run(id: number, work: (id: number) => unknown): Promise<void> {
    await work(id);
  }

  @Locked((ids: readonly number[]) => ids.map((id) => `item:${String(id)}`), { transaction: true })
  async runAll(ids: readonly number[], work: (ids: readonly number[]) => unknown): Promise<void> {
    await work(ids);
  }

  async descend(levels: number): Promise<void> {
    if (levels > 0) await this.run(0, async () => await this.descend(levels - 1));
  }
}

@Injectable()
class Wallets {
  @Locked('wallet:<id>', { transaction: true, batch: 100 })
  async debit(id: number, amounts: readonly number[]): Promise<number[]> {
    return await Promise.resolve(amounts.map((amount) => id + amount));
  }
}

interface TypeOrmShop {
  readonly shop: Shop;
  readonly wallets: Wallets;
  readonly write: (id: number) => Promise<unknown>;
  readonly manager: EntityManager;
}

function withTypeOrm(size: number, run: (trial: Trial, shop: TypeOrmShop) => Promise<unknown>): Use {
  return use(size, async (trial) => {
    const url = trial.servers.postgresUrl;
    const database = TypeOrmModule.forRoot({ type: 'postgres', url, entities: [Item], extra: NO_FLUSH });
    const app = await trial.startApplication({ imports: [database], providers: [Shop, Wallets] });
    const { manager } = app.get(DataSource);
    const write = (id: number) => manager.getRepository(Item).update({ id }, { stock: 1 });
    await run(trial, { shop: app.get(Shop), wallets: app.get(Wallets), write, manager });
  });
}

const Product = new EntitySchema<{ id: number; remaining: number }>({
  name: 'Product',
  tableName: 'stock',
  properties: { id: { type: 'integer', primary: true }, remaining: { type: 'integer' } },
});

type MikroOrmUse = (trial: Trial, shop: Shop, em: MikroORM['em']) => Promise<unknown>;

/** Runs the use in the context of one request. */
function withMikroOrm(size: number, run: MikroOrmUse): Use {
  return use(size, async (trial) => {
    const driverOptions = NO_FLUSH;
    const orm = await MikroORM.init({ clientUrl: trial.servers.postgresUrl, entities: [Product], driverOptions });
    trial.defer(() => orm.close());
    const app = await trial.startApplication({ providers: [Shop] }, { transactions: mikroOrmTransactions(orm.em) });
    await RequestContext.create(orm.em, () => run(trial, app.get(Shop), orm.em));
  });
}

async function sell(em: MikroORM['em'], id: number): Promise<void> {
  (await em.findOneOrFail(Product, id)).remaining--;
}

export const TRANSACTION_USES: Uses = {
  'n fenced transactions of `pg`': use(30, async (t) => {
    const pool = new pg.Pool({ connectionString: t.servers.postgresUrl, ...NO_FLUSH });
    t.defer(() => pool.end());
    const [locker, client] = [t.createLocker(), pgTransactions(pool)];
    await t.inTurn((key) =>
      locker.using(key, (lease) => fencedTransaction(client, lease, (tx) => tx.query('SELECT 1'))),
    );
  }),
  'n in turn': withTypeOrm(20, (t, { shop, write }) => t.inTurn((_, id) => shop.run(id, write))),
  'n at once on different keys': withTypeOrm(30, (t, { shop, write }) => t.atOnce((_, id) => shop.run(id, write))),
  'n waiters for one key': withTypeOrm(20, (t, { shop, write }) => t.atOnce(() => shop.run(0, write))),
  'n keys in one fencing check': withTypeOrm(100, (t, { shop }) => t.measure(() => shop.runAll(t.ids, noWork))),
  'n joined writes in turn': withTypeOrm(50, (t, { shop, write }) => shop.run(0, () => t.inTurn((_, id) => write(id)))),
  'n savepoints': withTypeOrm(30, (t, { shop, write, manager }) =>
    shop.run(0, () => t.inTurn((_, id) => manager.transaction(() => write(id)))),
  ),
  'n joined methods on n keys': withTypeOrm(30, (t, { shop, write }) =>
    shop.runAll(t.ids, async () => await t.inTurn(async (_, id) => await shop.run(id, write))),
  ),
  'n levels of joined methods': withTypeOrm(80, (t, { shop }) => t.measure(() => shop.descend(t.n))),
  'n callbacks of `afterCommit()`': withTypeOrm(3_000, (t, { shop }) =>
    t.measure(() => shop.run(0, () => t.ids.map(() => afterCommit(noWork)))),
  ),
  'n callers with `batch`': withTypeOrm(100, (t, { wallets }) => t.atOnce((_, id) => wallets.debit(0, [id]))),
  'n items in one call with `batch`': withTypeOrm(2_000, (t, { wallets }) => t.measure(() => wallets.debit(0, t.ids))),
  'MikroORM with n entities in the request': withMikroOrm(500, async (t, shop, em) => {
    await em.find(Product, {}, { limit: t.n });
    await t.measure(() => shop.run(0, (id) => sell(em, id)));
  }),
  'MikroORM with n entities in the method': withMikroOrm(200, (t, shop, em) =>
    t.measure(() => shop.run(0, () => em.find(Product, {}, { limit: t.n }))),
  ),
  'MikroORM with n transactions in one request': withMikroOrm(10, (t, shop, em) =>
    t.inTurn((_, id) => shop.run(id, () => sell(em, id))),
  ),
  'MikroORM with n joined methods': withMikroOrm(20, (t, shop, em) =>
    shop.runAll(t.ids, async () => await t.inTurn(async (_, id) => await shop.run(id, () => sell(em, id)))),
  ),
};
