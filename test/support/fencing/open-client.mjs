// Opens each database client as an application would. Used by specs, and by child processes with the built package.
import * as fencing from 'nestjs-locked/fencing';
import { assertDeclared } from '../servers/assert-declared.mjs';

const { currentTransaction } = fencing;

/** Imports a file of `tools/`, from a folder that the spec's project declares. */
export function importTool(path) {
  assertDeclared([`tools/${path.split('/')[0]}`]);
  return import(new URL(`../../../tools/${path}`, import.meta.url).href);
}

/** Imports a package from a folder of `tools/`, or from the root folder. */
export async function importFrom(folder, name) {
  return folder ? (await importTool(`${folder}/import.mjs`)).importPackage(name) : import(name);
}

/**
 * @typedef {object} OpenClient
 * @property {import('nestjs-locked/fencing').TransactionClient<object>} transactions
 * @property {object} [txHost] The TransactionHost, with nestjs-cls.
 * @property {(id: number) => Promise<number>} read Reads a balance in the current transaction.
 * @property {(id: number, balance: number) => Promise<unknown>} write
 * @property {(id: number, balance: number) => Promise<unknown>} [writeInjected] Writes on the injected client, if `write` does not.
 * @property {(id: number, balance: number) => Promise<unknown>} [writeOutside] Writes on another connection. Default: `writeInjected`.
 * @property {(tx: object, sql: string) => Promise<unknown>} [query] An application's query, if `transactions.query` differs.
 * @property {() => Promise<unknown>} close
 */

const isPostgres = (url) => url.startsWith('postgres:');

async function createPool(url, size, isJoined = false) {
  if (isJoined) return fencing.joinTransactions(await createPool(url, size));
  if (isPostgres(url)) return new (await import('pg')).Pool({ connectionString: url, max: size });
  return (await import('mysql2/promise')).createPool({ uri: url, connectionLimit: size });
}

async function openDriver(url, size) {
  const pool = await createPool(url, size);
  const query = (sql) => currentTransaction(pool).query(sql);
  return {
    transactions: isPostgres(url) ? fencing.pgTransactions(pool) : fencing.mysql2Transactions(pool),
    async read(id) {
      const result = await query(`SELECT balance FROM accounts WHERE id = ${id}`);
      return (result.rows ?? result[0])[0].balance;
    },
    write: (id, balance) => query(`UPDATE accounts SET balance = ${balance} WHERE id = ${id}`),
    writeInjected: (id, balance) => pool.query(`UPDATE accounts SET balance = ${balance} WHERE id = ${id}`),
    close: () => pool.end(),
  };
}

/** The custom client of the manual. */
async function openPostgresJs(url, max) {
  const sql = (await import('postgres')).default(url, { max });
  const write = async (on, id, balance) => await on`UPDATE accounts SET balance = ${balance} WHERE id = ${id}`;
  return {
    transactions: { client: sql, transaction: (work) => sql.begin(work), query: (tx, text) => tx.unsafe(text) },
    read: async (id) => (await currentTransaction(sql)`SELECT balance FROM accounts WHERE id = ${id}`)[0].balance,
    write: (id, balance) => write(currentTransaction(sql), id, balance),
    writeInjected: (id, balance) => write(sql, id, balance),
    close: () => sql.end(),
  };
}

async function openKnex(url, max, config = {}) {
  const { default: connect } = await import('knex');
  const knex = connect({
    client: isPostgres(url) ? 'pg' : 'mysql2',
    connection: url,
    pool: { min: 0, max },
    ...config,
  });
  const account = (id) => currentTransaction(knex)('accounts').where({ id });
  return {
    transactions: fencing.knexTransactions(knex),
    read: async (id) => (await account(id).first()).balance,
    write: async (id, balance) => await account(id).update({ balance }),
    writeInjected: async (id, balance) => await knex('accounts').where({ id }).update({ balance }),
    close: () => knex.destroy(),
  };
}

/** Knex cannot resolve a driver in `tools/`. */
async function openKnexWithMariadb(url, max) {
  const { default: Dialect } = await import('knex/lib/dialects/mariadb/index.js');
  const driver = await importFrom('clients', 'mariadb/callback');
  class Client extends Dialect {
    _driver() {
      return driver;
    }
  }
  return await openKnex(url, max, { client: Client });
}

/** `postgres` is the export of the package `postgres`, to use it as the driver. */
async function openKysely(url, size, { postgres, isJoined = false } = {}) {
  const { Kysely, MysqlDialect, PostgresDialect } = await import('kysely');
  const created = postgres ? postgres(url, { max: size }) : await createPool(url, size, isJoined);
  const pool = isPostgres(url) ? created : created.pool;
  const dialect = postgres
    ? new (await importFrom('clients', 'kysely-postgres-js')).PostgresJSDialect({ postgres: pool })
    : new (isPostgres(url) ? PostgresDialect : MysqlDialect)({ pool });
  const db = new Kysely({ dialect });
  const tx = () => (isJoined ? db : currentTransaction(db));
  return {
    transactions: isJoined ? fencing.pgTransactions(pool) : fencing.kyselyTransactions(db, pool),
    read: async (id) => (await tx().selectFrom('accounts').selectAll().where('id', '=', id).execute())[0].balance,
    write: (id, balance) => tx().updateTable('accounts').set({ balance }).where('id', '=', id).execute(),
    writeInjected: (id, balance) => db.updateTable('accounts').set({ balance }).where('id', '=', id).execute(),
    close: () => created.end(),
  };
}

async function openSequelize(url, max, dialectModule) {
  const { DataTypes, Sequelize } = await import('sequelize');
  const sequelize = new Sequelize(url, { logging: false, pool: { max }, dialectModule });
  const Account = sequelize.define('account', { balance: DataTypes.INTEGER }, { timestamps: false });
  const where = (id) => ({ where: { id }, transaction: currentTransaction(sequelize) });
  return {
    transactions: fencing.sequelizeTransactions(sequelize),
    read: async (id) => (await Account.findOne(where(id))).balance,
    write: (id, balance) => Account.update({ balance }, where(id)),
    writeInjected: (id, balance) => Account.update({ balance }, { where: { id } }),
    query: (transaction, sql) => sequelize.query(sql, { transaction }),
    close: () => sequelize.close(),
  };
}

async function openMikroOrm(url, max, folder) {
  const { EntitySchema, MikroORM } = await importFrom(folder, `@mikro-orm/${isPostgres(url) ? 'postgresql' : 'mysql'}`);
  const properties = { id: { type: 'integer', primary: true }, balance: { type: 'integer' } };
  const Account = new EntitySchema({ name: 'Account', tableName: 'accounts', properties });
  const orm = await MikroORM.init({ clientUrl: url, entities: [Account], pool: { min: 0, max } });
  // The injected EntityManager follows the transaction, and writes only when it is flushed.
  const find = (id) => orm.em.findOneOrFail(Account, id);
  return {
    transactions: fencing.mikroOrmTransactions(orm.em),
    read: async (id) => (await find(id)).balance,
    write: async (id, balance) => Object.assign(await find(id), { balance }),
    writeInjected: (id, balance) => orm.em.nativeUpdate(Account, id, { balance }),
    writeOutside: (id, balance) => orm.em.fork().nativeUpdate(Account, id, { balance }),
    close: () => orm.close(),
  };
}

/** Returns the TransactionHost of a NestJS application whose provider `db` is `client`. */
export async function createHost(client, adapter) {
  const { NestFactory } = await import('@nestjs/core');
  const { ClsModule } = await import('nestjs-cls');
  const { ClsPluginTransactional, TransactionHost } = await import('@nestjs-cls/transactional');
  const database = { module: class Database {}, providers: [{ provide: 'db', useValue: client }], exports: ['db'] };
  const cls = ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ imports: [database], adapter })] });
  const app = await NestFactory.createApplicationContext({ module: class App {}, imports: [cls] }, { logger: false });
  return app.get(TransactionHost);
}

async function openDrizzle(url, size, { usesCls = false, usesPostgresJs = false, isJoined = false } = {}) {
  const driver = usesPostgresJs ? 'postgres-js' : isPostgres(url) ? 'node-postgres' : 'mysql2';
  const pool = usesPostgresJs
    ? (await import('postgres')).default(url, { max: size })
    : await createPool(url, size, isJoined);
  const db = (await import(`drizzle-orm/${driver}`)).drizzle({ client: pool });
  const { eq } = await import('drizzle-orm');
  const core = await import(isPostgres(url) ? 'drizzle-orm/pg-core' : 'drizzle-orm/mysql-core');
  const int = core.integer ?? core.int;
  const accounts = (core.pgTable ?? core.mysqlTable)('accounts', { id: int(), balance: int() });
  const cls = usesCls && (await import('@nestjs-cls/transactional-adapter-drizzle-orm'));
  const host = cls && (await createHost(db, new cls.TransactionalAdapterDrizzleOrm({ drizzleInstanceToken: 'db' })));
  const tx = () => (host ? host.tx : isJoined ? db : currentTransaction(db));
  const register = () => (isJoined ? fencing.pgTransactions(pool) : fencing.drizzleTransactions(db));
  return {
    txHost: host || undefined,
    transactions: host ? fencing.clsTransactions(host) : register(),
    read: async (id) => (await tx().select().from(accounts).where(eq(accounts.id, id)))[0].balance,
    write: async (id, balance) => await tx().update(accounts).set({ balance }).where(eq(accounts.id, id)),
    writeInjected: async (id, balance) => await db.update(accounts).set({ balance }).where(eq(accounts.id, id)),
    close: () => pool.end(),
  };
}

async function openPrisma(
  url,
  size,
  { usesCls = false, isJoined = false, folder = 'prisma', open = 'openPrisma' } = {},
) {
  const tools = await importTool(`${folder}/open-prisma.mjs`);
  const prisma = await tools[open](url, size);
  // Without this option, `Propagation.Nested` starts a separate transaction.
  const sqlFlavor = isPostgres(url) ? 'postgresql' : 'mysql';
  const host =
    usesCls &&
    (await createHost(prisma, new tools.TransactionalAdapterPrisma({ prismaInjectionToken: 'db', sqlFlavor })));
  const account = () => (host ? host.tx : isJoined ? prisma : currentTransaction(prisma)).account;
  return {
    txHost: host || undefined,
    transactions: host ? fencing.clsTransactions(host) : fencing.prismaTransactions(prisma),
    read: async (id) => (await account().findUniqueOrThrow({ where: { id } })).balance,
    write: async (id, balance) => await account().update({ where: { id }, data: { balance } }),
    writeInjected: async (id, balance) => await prisma.account.update({ where: { id }, data: { balance } }),
    close: () => prisma.$disconnect(),
  };
}

const CLIENTS = {
  'the plain driver': openDriver,
  Knex: openKnex,
  Kysely: openKysely,
  Sequelize: openSequelize,
  MikroORM: openMikroOrm,
  Drizzle: openDrizzle,
  'Drizzle and postgres.js': (url, size) => openDrizzle(url, size, { usesPostgresJs: true }),
  'Drizzle and nestjs-cls': (url, size) => openDrizzle(url, size, { usesCls: true }),
  Prisma: openPrisma,
  'Prisma and nestjs-cls': (url, size) => openPrisma(url, size, { usesCls: true }),
  'MikroORM 6': (url, size) => openMikroOrm(url, size, 'mikro-orm-6'),
  'Prisma 6': (url, size) => openPrisma(url, size, { folder: 'prisma-6' }),
};

/** These clients read and write on the injected client. */
const JOINED = {
  'Drizzle and a joined pool': (url, size) => openDrizzle(url, size, { isJoined: true }),
  'Kysely and a joined pool': (url, size) => openKysely(url, size, { isJoined: true }),
  'Prisma with joined queries': (url, size) => openPrisma(url, size, { isJoined: true }),
};

/** Other versions and drivers, which only some specs use. Most need a folder of `tools/`. */
const VARIANTS = {
  'postgres.js': openPostgresJs,
  'MikroORM 7.1': (url, size) => openMikroOrm(url, size, 'mikro-orm-7.1'),
  'Kysely and postgres.js': async (url, size) =>
    openKysely(url, size, { postgres: (await import('postgres')).default }),
  'Kysely and postgres.js 3': async (url, size) =>
    openKysely(url, size, { postgres: (await importFrom('clients', 'postgres')).default }),
  'Knex and mariadb': openKnexWithMariadb,
  'Sequelize and mariadb': async (url, size) =>
    openSequelize(url.replace('mysql:', 'mariadb:'), size, await importFrom('clients', 'mariadb')),
  'Prisma 6 without its engine': (url, size) =>
    openPrisma(url, size, { folder: 'prisma-6', open: 'openPrismaWithoutEngine' }),
};

export const CLIENT_NAMES = Object.keys(CLIENTS);

/**
 * @param {string} name
 * @param {string} url
 * @param {number} poolSize
 * @returns {Promise<OpenClient>}
 */
export async function openClient(name, url, poolSize) {
  const client = await (CLIENTS[name] ?? JOINED[name] ?? VARIANTS[name])(url, poolSize);
  return { writeOutside: client.writeInjected, ...client };
}
