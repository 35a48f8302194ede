// Each client's own transaction, and the steps that it has an API for. `sql.steps.mjs` sends the others as SQL.
// `injected` is the object that a service would inject. `drainsOnClose` says that closing waits for the transaction.

const knex = ({ client }) => ({
  ownTransaction: (work) => client.transaction(work),
  drainsOnClose: true,
  update: (tx, amount) => tx('accounts').where({ id: 1 }).increment('balance', amount),
  load: (tx) =>
    tx('accounts').join('orders', 'owner', 'accounts.id').select('orders.*', 'balance').orderBy('orders.id'),
});

const custom = (db) => ({
  ...knex(db),
  close() {
    // The query that confirms the commit waits for the closing pool until this timeout, which is a minute by default.
    db.client.client.pool.acquireTimeoutMillis = 100;
    return db.close();
  },
});

const kysely = ({ client }) => ({
  ownTransaction: (work) => client.transaction().execute(work),
  update: (tx, balance) => tx.updateTable('accounts').set({ balance }).where('id', '=', 1).execute(),
});

/** The drivers have no transaction method, so this is what an application writes. */
const driver = ({ client }) => ({
  async ownTransaction(work) {
    const connection = await (client.getConnection?.() ?? client.connect());
    try {
      await connection.query('BEGIN');
      const result = await work(connection);
      await connection.query('COMMIT');
      return result;
    } catch (error) {
      await Promise.allSettled([connection.query('ROLLBACK')]);
      throw error;
    } finally {
      connection.release();
    }
  },
});

async function drizzle({ client }, isPostgres) {
  const { eq } = await import('drizzle-orm');
  const core = await import(isPostgres ? 'drizzle-orm/pg-core' : 'drizzle-orm/mysql-core');
  const [table, int] = isPostgres ? [core.pgTable, core.integer] : [core.mysqlTable, core.int];
  const accounts = table('accounts', { id: int(), balance: int() });
  const orders = table('orders', { id: int(), owner: int() });
  return {
    ownTransaction: (work) => client.transaction(work),
    load: (tx) => tx.select().from(orders).innerJoin(accounts, eq(orders.owner, accounts.id)).orderBy(orders.id),
  };
}

function sequelize({ client }) {
  const Account = client.models.account;
  const Order = client.define('order', {}, { timestamps: false });
  const include = [Account.hasMany(Order, { foreignKey: 'owner' })];
  return {
    ownTransaction: (work) => client.transaction(work),
    drainsOnClose: true,
    update: (transaction, balance) => Account.update({ balance }, { where: { id: 1 }, transaction }),
    create: (transaction, account, orders) => Account.create({ ...account, orders }, { include, transaction }),
    load: (transaction) => Account.findAll({ include, order: ['id', [Order, 'id']], transaction }),
  };
}

const mikroOrm = ({ client }, isPostgres) => ({
  ownTransaction: (work) => client.fork().transactional(work),
  injected: client,
  drainsOnClose: isPostgres || 'getKnex' in client,
  query: (em, sql) => em.execute(sql),
});

function prisma({ client }) {
  // A stalled machine must not reach Prisma's default limits.
  const options = { maxWait: 30_000, timeout: 30_000 };
  const include = { orders: { orderBy: { id: 'asc' } } };
  return {
    ownTransaction: (work) => client.$transaction(work, options),
    options,
    drainsOnClose: false,
    update: (tx, increment) => tx.account.update({ where: { id: 1 }, data: { balance: { increment } } }),
    create: (tx, account, create) => tx.account.create({ data: { ...account, orders: { create } }, include }),
    load: (tx) => tx.account.findMany({ include, orderBy: { id: 'asc' } }),
  };
}

const typeOrm = ({ client }) => ({
  ownTransaction: (work) => client.transaction(work),
  injected: client.manager,
  drainsOnClose: false,
  update: (manager, amount) => manager.getRepository('accounts').increment({ id: 1 }, 'balance', amount),
  create: (manager, account, orders) => manager.getRepository('accounts').save({ ...account, orders }),
  load: (manager) =>
    manager
      .getRepository('accounts')
      .find({ relations: { orders: true }, order: { id: 'ASC', orders: { id: 'ASC' } } }),
});

export async function createTypeOrmEntities() {
  const { EntitySchema } = await import('typeorm');
  const id = { type: 'int', primary: true };
  const orders = { type: 'one-to-many', target: 'orders', inverseSide: 'account', cascade: true };
  const account = { type: 'many-to-one', target: 'accounts', joinColumn: { name: 'owner' } };
  return [
    new EntitySchema({ name: 'accounts', columns: { id, balance: { type: 'int' } }, relations: { orders } }),
    new EntitySchema({ name: 'orders', columns: { id }, relations: { account } }),
  ];
}

const CLIENTS = {
  'the plain driver': driver,
  'a custom client': custom,
  Knex: knex,
  Kysely: kysely,
  Drizzle: drizzle,
  Sequelize: sequelize,
  MikroORM: mikroOrm,
  Prisma: prisma,
  TypeORM: typeOrm,
};

export async function getClientSteps(name, db, isPostgres) {
  const [, create] = Object.entries(CLIENTS).find(([family]) => name.startsWith(family));
  return await create(db, isPostgres);
}
