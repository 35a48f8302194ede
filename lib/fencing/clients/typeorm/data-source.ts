import type { DataSource, EntityManager, QueryRunner } from 'typeorm';

/** Returns the DataSource of a manager or a query runner. TypeORM 0.3 calls it `connection`. */
export function getDataSource(owner: EntityManager | QueryRunner): DataSource {
  const { dataSource, connection } = owner as { dataSource?: DataSource; connection?: DataSource };
  return (dataSource ?? connection) as DataSource;
}

/**
 * Returns the real DataSource behind a Proxy. Some tracing packages make NestJS inject such proxies. The proxy and its
 * target must resolve to the same open transaction and the same SQLite transaction queue.
 */
export function unwrapDataSource(dataSource: DataSource): DataSource {
  // A mocked DataSource in a user's unit test may have no manager, or a manager without a DataSource.
  const { manager } = dataSource as { manager?: EntityManager };
  const target = manager && (getDataSource(manager) as DataSource | undefined);
  return target ?? dataSource;
}
