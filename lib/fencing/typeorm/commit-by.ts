import type { QueryRunner } from 'typeorm';

type Send = (sql: string) => Promise<unknown>;

/** Has TypeORM commit, and sends the statement in another way. Subscribers hear of one commit once. */
export async function commitBy(runner: QueryRunner, commit: (send: Send) => Promise<unknown>): Promise<void> {
  const query = runner.query.bind(runner) as (...args: unknown[]) => Promise<unknown>;
  const sending = (sql: unknown, ...rest: unknown[]): Promise<unknown> =>
    sql === 'COMMIT' ? commit((text) => query(text, ...rest)) : query(sql, ...rest);
  await Object.assign(runner, { query: sending }).commitTransaction();
}
