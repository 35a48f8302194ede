// One interface for TypeORM and Prisma, whose queries use each client's own API as an application would.
import type * as TypeOrm from 'typeorm';
import type { Lease, LockModuleOptions } from 'nestjs-locked';
import { type FenceExecutor, fencedTransaction, prismaTransactions } from 'nestjs-locked/fencing';
import { fencedTransaction as fencedOnTypeOrm } from 'nestjs-locked/typeorm';
import { importTool } from '../../../support/fencing/open-client.mjs';

export type Engine = 'postgres' | 'mariadb' | 'mysql';

export interface Queries {
  read(id: number): Promise<number>;
  write(id: number, balance: number): Promise<unknown>;
  increment(id: number): Promise<unknown>;
  /** Inserts a row with the given ID, as into an outbox or a log. */
  append(id: number): Promise<unknown>;
  query(sql: string): Promise<unknown>;
  /** Sends a text that may have several statements, and so several results. */
  script(sql: string): Promise<unknown>;
}

export interface Transaction extends Queries {
  /** The manager or `tx` itself. */
  readonly provider: object;
  /** The executor for `guard()`. */
  readonly execute: FenceExecutor;
  savepoint(work: (tx: Transaction) => Promise<unknown>): Promise<unknown>;
}

export interface Client {
  readonly provider: object;
  readonly pool: Queries;
  transaction(work: (tx: Transaction) => Promise<unknown>, isSerializable?: boolean): Promise<unknown>;
  /** Returns the options that `transaction: true` needs. */
  register(): Pick<LockModuleOptions, 'transactions'>;
  fenced(lease: Lease, work: () => Promise<unknown>): Promise<unknown>;
  close(): Promise<void>;
}

const POOL_SIZE = 8;

export function listTables(engine: Engine): Record<string, string> {
  const id = engine === 'postgres' ? 'int GENERATED ALWAYS AS IDENTITY' : 'int AUTO_INCREMENT';
  return {
    orders: 'CREATE TABLE orders (id int PRIMARY KEY, owner int DEFAULT 1)',
    query_cache: `CREATE TABLE query_cache (
      id ${id} PRIMARY KEY, identifier varchar(100), time bigint, duration int, query text, result text
    )`,
    migrations: `CREATE TABLE migrations (id ${id} PRIMARY KEY, timestamp bigint, name varchar(100))`,
  };
}

export function toQueries(manager: TypeOrm.EntityManager): Transaction {
  return {
    provider: manager,
    read: async (id) => (await manager.findOneByOrFail<{ id: number; balance: number }>('accounts', { id })).balance,
    write: (id, balance) => manager.save('accounts', { id, balance }),
    increment: (id) => manager.increment('accounts', { id }, 'balance', 1),
    append: (id) => manager.getRepository('orders').save({ id }),
    query: (sql) => manager.query(sql),
    script: (sql) => manager.query(sql),
    execute: async (sql, values) => (await manager.queryRunner!.query(sql, [...values], true)).affected ?? 0,
    savepoint: (work) => manager.transaction((inner) => work(toQueries(inner))),
  };
}

export async function openTypeOrm(typeorm: typeof TypeOrm, type: Engine, url: string): Promise<Client> {
  const id = { type: 'int', primary: true } as const;
  const entities = [
    new typeorm.EntitySchema({ name: 'accounts', columns: { id, balance: { type: 'int' } } }),
    // On MySQL, TypeORM reads a default back after each INSERT.
    new typeorm.EntitySchema({ name: 'orders', columns: { id, owner: { type: 'int', default: 1 } } }),
  ];
  const driver = type === 'postgres' ? {} : { connectorPackage: 'mysql2', multipleStatements: true };
  const cache = { tableName: 'query_cache' };
  const options = { type, url, entities, cache, poolSize: POOL_SIZE, ...driver } as TypeOrm.DataSourceOptions;
  const source = await new typeorm.DataSource(options).initialize();

  return {
    provider: source,
    pool: toQueries(source.manager),
    transaction(work, isSerializable) {
      const callback = (manager: TypeOrm.EntityManager) => work(toQueries(manager));
      return isSerializable ? source.transaction('SERIALIZABLE', callback) : source.transaction(callback);
    },
    register: () => ({}),
    fenced: (lease, work) => fencedOnTypeOrm(source, lease, work),
    close: () => source.destroy(),
  };
}

type Model = Record<'findUniqueOrThrow' | 'update' | 'create', (args: object) => Promise<{ balance: number }>>;

export interface Prisma {
  readonly account: Model;
  readonly order: Model;
  $transaction(work: (tx: Prisma) => Promise<unknown>, options?: object): Promise<unknown>;
  $queryRawUnsafe(sql: string): Promise<unknown>;
  $executeRawUnsafe(sql: string, ...values: unknown[]): Promise<number>;
  $extends(extension: object): Prisma;
  $disconnect(): Promise<void>;
}

function toPrismaQueries(prisma: Prisma): Transaction {
  return {
    provider: prisma,
    read: async (id) => (await prisma.account.findUniqueOrThrow({ where: { id } })).balance,
    write: (id, balance) => prisma.account.update({ where: { id }, data: { balance } }),
    increment: (id) => prisma.account.update({ where: { id }, data: { balance: { increment: 1 } } }),
    append: (id) => prisma.order.create({ data: { id, owner: 1 } }),
    query: (sql) => prisma.$queryRawUnsafe(sql),
    script: (sql) => prisma.$executeRawUnsafe(sql),
    execute: (sql, values) => prisma.$executeRawUnsafe(sql, ...values),
    savepoint: (work) => prisma.$transaction((tx) => work(toPrismaQueries(tx))),
  };
}

/** @param prepare Returns the client that the application provides. */
export async function openPrisma(folder: string, url: string, prepare = (client: Prisma) => client): Promise<Client> {
  const tools = (await importTool(`${folder}/open-prisma.mjs`)) as { openPrisma(...args: unknown[]): Promise<Prisma> };
  const prisma = prepare(await tools.openPrisma(url, POOL_SIZE));
  const limits = { maxWait: 30_000, timeout: 30_000 };

  return {
    provider: prisma,
    pool: toPrismaQueries(prisma),
    transaction: (work, isSerializable) =>
      prisma.$transaction(
        (tx) => work(toPrismaQueries(tx)),
        isSerializable ? { ...limits, isolationLevel: 'Serializable' } : limits,
      ),
    register: () => ({ transactions: prismaTransactions(prisma) }),
    fenced: (lease, work) => fencedTransaction(prismaTransactions(prisma), lease, work),
    close: () => prisma.$disconnect(),
  };
}
