import { AsyncResource } from 'node:async_hooks';
import { fencedTransaction, prismaTransactions } from 'nestjs-locked/fencing';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { importTool } from '../../../../support/fencing/open-client.mjs';
import { DECLINED } from '../describe-joining.js';

export type Model = Record<
  'update' | 'updateMany' | 'delete' | 'create' | 'findUniqueOrThrow',
  (args: object) => Promise<{ balance: number }>
>;

/** The generated types exist only after the installation. `recipe.prisma.spec.ts` compiles against them. */
export interface Prisma {
  get account(): Model;
  set account(model: Model);
  readonly $parent: Prisma;
  $transaction<T>(work: ((tx: Prisma) => PromiseLike<T>) | unknown[], options?: object): Promise<T>;
  $queryRawUnsafe(sql: string): Promise<unknown>;
  $executeRaw(sql: TemplateStringsArray): Promise<number>;
  $extends(extension: object): Prisma;
  $disconnect(): Promise<void>;
}

export type PrismaClass = new () => Prisma;
export type Hook = (operation: { args: object; query: (args: object) => Promise<unknown> }) => unknown;

export const VERSIONS = [
  [7, 'prisma'],
  [6, 'prisma-6'],
] as const;
export const ORDERS = { orders: 'CREATE TABLE orders (id int PRIMARY KEY, owner int)' };

export const add = (on: Prisma, id = 1) => on.account.update({ where: { id }, data: { balance: { increment: 1 } } });
export const onUpdate = (update: Hook) => ({ query: { account: { update } } });

/** Runs a task in an async context that knows nothing of the method, as a queue does. */
export const inQueue = AsyncResource.bind(async (task: () => unknown) => await task());

/** Runs a fenced transaction with `registered` as the registered client. */
export function run<T>(registered: Prisma, work: (tx: Prisma) => PromiseLike<T>): Promise<T> {
  const transactions = prismaTransactions(registered);
  return createLocker().using('key', (lease) => fencedTransaction(transactions, lease, async (tx) => await work(tx)));
}

export async function rollBack(registered: Prisma, work: (tx: Prisma) => PromiseLike<unknown>): Promise<void> {
  await expect(run(registered, (tx) => work(tx).then(() => Promise.reject(DECLINED)))).rejects.toBe(DECLINED);
}

/** Returns a function that opens a client until the end of the test. `define` receives the class `PrismaClient`. */
export function usePrisma(folder: string, bank: { readonly url: string }) {
  const opened: Prisma[] = [];
  afterEach(() => Promise.all(opened.splice(0).map((client) => client.$disconnect())));

  return async <T extends Prisma = Prisma>(define = (Base: PrismaClass) => Base as new () => T): Promise<T> => {
    const tools = (await importTool(`${folder}/open-prisma.mjs`)) as { openPrisma(...args: unknown[]): Promise<T> };
    const client = await tools.openPrisma(bank.url, 4, define);
    opened.push(client);
    return client;
  };
}
