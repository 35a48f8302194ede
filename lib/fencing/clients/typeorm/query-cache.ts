import type { DataSource, QueryRunner } from 'typeorm';
import { intercept, type Interceptor } from '../../../core/util/intercept.js';
import { checkInternals } from '../../transaction/client/internals.js';
import { findTransactionScope } from './current-transaction.js';
import { getDataSource } from './data-source.js';
import { QueryMonitor } from './query.monitor.js';

const CACHE_METHODS = ['queryResultCache.getFromCache', 'queryResultCache.storeInCache'];

export function checkCacheInternals(source: DataSource): void {
  const consequence = 'a transaction can read a stale result from the cache, or store one that is rolled back';
  if (source.options.cache) checkInternals('TypeORM', source, CACHE_METHODS, consequence);
}

/**
 * Keeps fenced transactions from using TypeORM's query cache. A cached result may be older than the lock, and a result
 * from inside a transaction may be rolled back.
 */
export function bypassQueryCache(source: DataSource): void {
  const cache = source.queryResultCache;
  if (!cache) return;

  const skipInTransaction: Interceptor = (args, proceed) => {
    const runner = Object(args.at(-1)) as QueryRunner;
    const unit = findTransactionScope(getDataSource(runner))?.unit;
    const isFenced = QueryMonitor.of(runner)?.isFenced === true;
    return isFenced || (unit?.sharesCaller && !unit.isSettled) ? Promise.resolve() : proceed(...args);
  };

  intercept(cache, 'getFromCache', skipInTransaction);
  intercept(cache, 'storeInCache', skipInTransaction);
}
