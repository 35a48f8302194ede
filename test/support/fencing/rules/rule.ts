import type { Provider, Type } from '@nestjs/common';
import type { Claim, Lease, LeaseSet, LockModuleOptions } from 'nestjs-locked';
import type { Query } from '../../clients/with-sql.js';

export type ServerEngine = 'postgres' | 'mariadb' | 'mysql';
export type Work<T = unknown> = (tx: object) => Promise<T>;

/** Starts each test with three accounts that have a balance of 100, and without fences. */
export interface TestDatabase {
  readonly engine: ServerEngine | 'sqlite' | 'mongodb';
  readonly url: string;
  balances(): Promise<unknown[]>;
  /** Returns each fence as `<key> <backend> <token>`, ordered by key. */
  listFences(): Promise<string[]>;
  insertFence(key: string, backend: string, token: number): Promise<unknown>;
}

export interface SqlDatabase extends TestDatabase {
  readonly engine: ServerEngine;
  /** Runs on one connection of the administrator. A transaction that a test leaves open is rolled back. */
  readonly query: Query;
}

export interface TestClient {
  /** What an application needs for `transaction: true`. */
  readonly module: { readonly options?: Partial<LockModuleOptions>; readonly providers?: Provider[] };
  /** Calls the client's `fencedTransaction()`. */
  transact<T>(held: Lease | LeaseSet | Claim, work: Work<T>, options?: { tick?: Date; table?: string }): Promise<T>;
  /** Runs the client's own transaction, which is not fenced. */
  transactUnfenced(work: Work): Promise<unknown>;
  /** Returns the fenced transaction around the calling code. */
  current(): object;
  /** `read` and `write` find the transaction as a service would. MikroORM writes only when it flushes. */
  read(id: number): Promise<unknown>;
  write(id: number, balance: number): Promise<unknown>;
  /** Writes on the injected client, without asking for the transaction. Omit it if `write` does that. */
  readonly writeInjected?: TestClient['write'] | undefined;
  /** Whether `write` uses `txHost.tx` of nestjs-cls, as every service of such an application does. */
  readonly hasHost?: boolean;
  /** Inserts an account with a balance of 0 on `tx`, immediately. */
  insert(tx: object, id: number): Promise<unknown>;
  /** Returns each way in which a callback could end its transaction. */
  listEndings(end: 'commit' | 'rollback'): Work[];
  close(): Promise<unknown>;
}

export interface SqlClient extends TestClient {
  query(tx: object, sql: string): Promise<unknown>;
}

/** A database client to check. Exceptions refer to it as `<name> on <engine>`. */
export interface Subject<Client extends TestClient = TestClient, Database extends TestDatabase = TestDatabase> {
  readonly name: string;
  readonly database: Database;
  open(poolSize: number): Promise<Client>;
}

export interface Context<Client extends TestClient = TestClient, Database extends TestDatabase = TestDatabase> {
  readonly client: Client;
  readonly database: Database;
  /** A new lease of 30 s on `account:1`. */
  readonly lease: Lease;
  /** Runs a fenced transaction under `lease`. */
  readonly run: <T>(work: Work<T>) => Promise<T>;
  /** Starts an application with the client until the end of the test, and returns its instance of `service`. */
  readonly start: <T>(service: Type<T>, options?: Partial<LockModuleOptions>) => Promise<T>;
  /** Returns the new process warnings. One that a rule does not take fails it. */
  readonly takeWarnings: () => string[];
}

export type SqlContext = Context<SqlClient, SqlDatabase>;

/** Rules by their title. A rule that takes `error` lets an exception name another error. */
export type Rules<C = Context> = Readonly<Record<string, (context: C, error?: object) => Promise<void>>>;

export const UNCHANGED = [100, 100, 100];
export const DECLINED = new Error('declined');
export const CANNOT_COMMIT: object = { code: 'LOCK_USAGE', message: expect.stringContaining('cannot commit') };
export const STALE = { code: 'LOCK_STALE_TOKEN' };

export const decline = (): Promise<never> => Promise.reject(DECLINED);

/** Runs the steps in order and catches their errors, as a careless application would. */
export async function ignoreErrors(...steps: (() => unknown)[]): Promise<void> {
  for (const step of steps) await Promise.allSettled([Promise.resolve().then(step)]);
}
