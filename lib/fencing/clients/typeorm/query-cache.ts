import type { DataSource } from 'typeorm';

const TARGET = /^(?:INSERT INTO|UPDATE|DELETE FROM) ([^ (]+)/;

/** Whether the SQL changes the table in which TypeORM stores the results of cached reads. */
export function writesQueryCache(sql: string, { options: { cache }, driver }: DataSource): boolean {
  const { tableName = 'query-result-cache' } = Object(cache) as { tableName?: string };
  return TARGET.exec(sql)?.[1]?.endsWith(driver.escape(tableName)) === true;
}
