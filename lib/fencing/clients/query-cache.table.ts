const TARGET = /^(?:INSERT INTO|UPDATE|DELETE FROM) ([^ (]+)/;

/** The members of TypeORM's DataSource that give the name of its cache table. */
export interface CacheOwner {
  readonly options: { readonly cache?: unknown };
  readonly driver: { escape(name: string): string };
}

/** Whether the SQL changes the table in which TypeORM stores the results of cached reads. */
export function writesQueryCache(sql: string, { options: { cache }, driver }: CacheOwner): boolean {
  const { tableName = 'query-result-cache' } = Object(cache) as { tableName?: string };
  return TARGET.exec(sql)?.[1]?.endsWith(driver.escape(tableName)) === true;
}
