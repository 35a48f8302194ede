import { Locker } from 'nestjs-locked/core';
import { mysql } from 'nestjs-locked/mysql';
import { postgres } from 'nestjs-locked/postgres';
import { redis } from 'nestjs-locked/redis';
import { open as openSetNx } from '../../adapters/raw.js';
import { acquireOrThrow } from '../../support/adapter.js';
import { detectEngine, openDatabase } from '../drivers/database.js';
import { type Client, type ClientName, openClient, type Run } from './clients.js';
import { createDecrement } from './stock.js';

/** How a sale is protected. */
export type Method =
  | { readonly lock: 'row' | 'advisory'; readonly client?: 'TypeORM' }
  | { readonly lock: 'SET NX'; readonly retryMs: number; readonly client?: 'TypeORM' }
  | { readonly lock: 'fenced'; readonly client: ClientName; readonly backend: 'redis' | 'database' };

export interface Urls {
  readonly url: string;
  readonly redisUrl: string;
}

/** Locks the product, decrements its stock, commits and unlocks. */
type Sell = (product: number) => Promise<unknown>;

const BEGIN = { name: 'begin', text: 'START TRANSACTION' };
const COMMIT = { name: 'commit', text: 'COMMIT' };
const XACT_LOCK = { name: 'lock', text: 'SELECT pg_advisory_xact_lock($1)' };
const GET_LOCK = { name: 'lock', text: 'SELECT GET_LOCK(?, 60)' };
const RELEASE_LOCK = { name: 'unlock', text: 'SELECT RELEASE_LOCK(?)' };

const getKey = (product: number): string => `product:${String(product)}`;

/** The connections stay open until the process ends. */
export async function openSeller(method: Method, { url, redisUrl }: Urls): Promise<Sell> {
  if (method.lock !== 'fenced') return await openPeer(method, { url, redisUrl });
  const decrement = createDecrement(url);
  const client = await openClient(method.client, url);
  const inDatabase = detectEngine(url) === 'postgres' ? postgres : mysql;
  const locker = new Locker(method.backend === 'redis' ? redis({ url: redisUrl }) : inDatabase({ url }));
  return (product) => locker.using(getKey(product), (lease) => client.fenced(lease, (run) => decrement(run, product)));
}

/** Without a client, a peer uses prepared statements on one connection. */
async function openPeer(method: Method, { url, redisUrl }: Urls): Promise<Sell> {
  const decrement = createDecrement(url, method.lock === 'row' ? 'FOR UPDATE' : '');
  const database = await (method.client ? openClient(method.client, url) : openConnection(url));
  const isPostgres = detectEngine(url) === 'postgres';
  const transact = (product: number): Promise<unknown> => {
    const work = async (run: Run): Promise<void> => {
      // After BEGIN, so that the key is not blocked during that round trip. InnoDB takes its snapshot at the first read.
      if (method.lock === 'advisory') await run(isPostgres ? XACT_LOCK : GET_LOCK, [String(product)]);
      await decrement(run, product);
    };
    const unlock = (run: Run): Promise<unknown> => run(RELEASE_LOCK, [String(product)]);
    return database.plain(work, method.lock === 'advisory' && !isPostgres ? unlock : undefined);
  };
  if (method.lock !== 'SET NX') return transact;
  const setNx = openSetNx({ url: redisUrl, leaseMs: 10_000, waitMs: 60_000, retryMs: method.retryMs });
  return async (product) => {
    const release = await acquireOrThrow(setNx, getKey(product));
    await transact(product);
    await release();
  };
}

async function openConnection(url: string): Promise<Pick<Client, 'plain'>> {
  const database = await openDatabase({ url, connections: 1 });
  const run: Run = (statement, values) => database.run(statement, values);
  return {
    plain: async (work, afterCommit) => {
      await run(BEGIN);
      await work(run);
      await run(COMMIT);
      await afterCommit?.(run);
    },
  };
}
