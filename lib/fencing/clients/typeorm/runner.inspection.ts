import type { DataSource, QueryRunner } from 'typeorm';
import { LockUsageError } from '../../../core/contract/errors.js';
import { runWithoutCaller } from '../../../core/util/current-caller.js';
import { getOriginal } from '../../../core/util/intercept.js';

const BEGIN_HOOKS = ['beforeTransactionStart', 'afterTransactionStart', 'beforeQuery', 'afterQuery'];

/** @throws LockUsageError if the DataSource returns a runner whose transaction someone else has begun */
export function createUnusedRunner(source: DataSource): QueryRunner {
  // The caller may be a task of an earlier transaction, which must not lend its connection.
  const runner = runWithoutCaller(() => source.createQueryRunner());
  if (!runner.isTransactionActive) return runner;
  throw new LockUsageError(
    'A transaction is already open on the query runner that the DataSource returned, probably because each test is wrapped ' +
      "in one. In such tests, use provideFakeLocks() from 'nestjs-locked/testing', or empty the tables instead of rolling back.",
  );
}

/** Whether the runner is TypeORM's own. A subclass or a patch may keep state, or send statements such as SET and RESET. */
export function isUnmodified(runner: QueryRunner): boolean {
  const isSubclass = 'query' in Object(Object.getPrototypeOf(Object.getPrototypeOf(runner)));
  const isDeclared = (name: string): boolean =>
    !Object.hasOwn(runner, name) && String(getOriginal(Reflect.get(runner, name))).startsWith(`async ${name}(`);
  return !isSubclass && isDeclared('query') && isDeclared('startTransaction');
}

/** Whether a subscriber runs around BEGIN. It may rely on the transaction being open, as SET LOCAL does. */
export function isBeginObserved({ subscribers }: DataSource): boolean {
  return subscribers.some((subscriber) => BEGIN_HOOKS.some((hook) => hook in subscriber));
}
