import type { DataSource, EntityManager, QueryRunner } from 'typeorm';

/** Returns the DataSource of a manager or a query runner. TypeORM 0.3 calls it `connection`. */
export function getDataSource(owner: EntityManager | QueryRunner): DataSource {
  const { dataSource, connection } = owner as { dataSource?: DataSource; connection?: DataSource };
  return (dataSource ?? connection) as DataSource;
}

/**
 * Returns the real DataSource, also when a Proxy of it is given: tracing packages make NestJS hand out such Proxies. Both must
 * lead to the same open transaction and to the same gate of an SQLite file.
 */
export function unwrapDataSource(dataSource: DataSource): DataSource {
  // A mock in somebody's unit test may have neither.
  const { manager } = dataSource as { manager?: EntityManager };
  const own = manager && (getDataSource(manager) as DataSource | undefined);
  return own ?? dataSource;
}
