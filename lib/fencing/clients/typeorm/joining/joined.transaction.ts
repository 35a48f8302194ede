import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import type { SqlEngine } from '../../../../sql-common/engine.js';
import { intercept } from '../../../../core/util/intercept.js';
import { commitsImplicitly } from '../../../transaction/statements/transaction-control.js';
import { createLateQueryError } from '../../../transaction/transaction.errors.js';
import { isWrite } from '../../../transaction/statements/is-write.js';
import { isAtLeast, readIsolation } from './isolation-level.js';
import { SavepointStack } from './savepoint.stack.js';

type Query = (...args: unknown[]) => Promise<unknown>;

const NOTHING_TO_ROLL_BACK =
  'A query runner was rolled back without a transaction of its own, so its writes cannot be undone. With ' +
  '`joinRepositories`, call connect() and startTransaction() on a new runner before you use it.';
const IMPLICIT_COMMIT =
  'With `joinRepositories`, a statement such as TRUNCATE, CREATE or ALTER would commit the fenced transaction early. ' +
  'Move it out of the transaction. Instead of clear(), which sends TRUNCATE, delete the rows.';

const joinedRunners = new WeakSet<QueryRunner>();

/** Whether the runner's queries run in a fenced transaction, whatever its `isTransactionActive` reports. */
export function isJoined(runner: QueryRunner): boolean {
  return joinedRunners.has(runner);
}

/** A fenced transaction that lends its connection to further query runners. */
export class JoinedTransaction {
  readonly #stack: SavepointStack;
  readonly #query: Query;
  readonly #stream: QueryRunner['stream'];

  /**
   * @param dataSource The application's DataSource. On SQLite, `root` belongs to another one.
   * @param root The runner behind `currentTransaction()`.
   */
  constructor(
    private readonly dataSource: DataSource,
    private readonly root: QueryRunner,
    private readonly engine: SqlEngine,
    private readonly isolation: string | undefined,
  ) {
    this.#query = root.query.bind(root) as Query;
    this.#stream = root.stream.bind(root);
    this.#stack = new SavepointStack(this.#query);
  }

  /** Runs the transaction's callback. During it, the root runner follows the same rules as the joined ones. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    const { root } = this;
    const stack = this.#stack;
    const finish = (name: string, outcome: 'released' | 'rolled back') =>
      intercept(root, name, (_, proceed) => (stack.hasSavepoint(root) ? stack.finish(root, outcome) : proceed()));
    const undos = [
      intercept(root, 'query', (args) => stack.query(root, () => this.#query(...args))),
      intercept(root, 'stream', (args) => stack.stream(root, () => this.#stream(...(args as [string])))),
      intercept(root, 'startTransaction', ([level]) => this.#begin(root, root, level as string | undefined)),
      finish('commitTransaction', 'released'),
      finish('rollbackTransaction', 'rolled back'),
      intercept(root.manager, 'transaction', (args) => this.runNested(args, root)),
    ];
    try {
      const result = await work();
      stack.assertComplete();
      return result;
    } finally {
      stack.end();
      for (const undo of undos) undo();
    }
  }

  /** Implements `EntityManager.transaction()`. Each call gets its own runner, so that overlapping calls can be told apart. */
  async runNested(args: readonly unknown[], parent?: QueryRunner): Promise<unknown> {
    const runner = this.createRunner(parent);
    const enter = (work: unknown): unknown =>
      typeof work === 'function'
        ? (manager: EntityManager) =>
            this.#stack.enter(runner, (): unknown => Reflect.apply(work, undefined, [manager]))
        : work;
    const { transaction } = Object.getPrototypeOf(runner.manager) as { transaction: Query };
    try {
      return await transaction.apply(runner.manager, args.map(enter));
    } finally {
      await runner.release();
    }
  }

  /** Creates a runner that has its own manager, events and transactions, and inherits all else from the root. */
  createRunner(parent?: QueryRunner): QueryRunner {
    const runner = Object.create(this.root) as QueryRunner;
    Object.defineProperties(runner, Object.getOwnPropertyDescriptors(this.#createMembers(runner, parent ?? runner)));
    const Broadcaster = this.root.broadcaster.constructor as new (runner: QueryRunner) => unknown;
    const manager = this.dataSource.createEntityManager(runner);
    intercept(manager, 'transaction', (args) =>
      runner.isReleased ? Promise.reject(createLateQueryError()) : this.runNested(args, runner),
    );
    joinedRunners.add(runner);
    return Object.assign(runner, { manager, broadcaster: new Broadcaster(runner) });
  }

  #createMembers(runner: QueryRunner, parent: QueryRunner): object {
    const stack = this.#stack;
    // TypeORM's own runners must report a transaction, or each `save()` would begin a savepoint, and locking reads would
    // be refused. A runner that the application connects or controls reports only its own savepoints.
    let isManual = false;
    let hasWritten = false;
    const assertInTime = (): void => {
      if (stack.hasEnded || runner.isReleased) throw createLateQueryError();
    };
    const finish = async (outcome: 'released' | 'rolled back'): Promise<void> => {
      const expectsUndo = outcome === 'rolled back' && !isManual && hasWritten;
      isManual = true;
      if (expectsUndo) stack.fail(NOTHING_TO_ROLL_BACK);
      if (stack.hasSavepoint(runner)) await stack.finish(runner, outcome);
    };
    return {
      dataSource: this.dataSource,
      connection: this.dataSource,
      isReleased: false,
      get isTransactionActive() {
        return !isManual || stack.hasSavepoint(runner);
      },
      connect: async (): Promise<unknown> => {
        assertInTime();
        isManual = true;
        return await this.root.connect();
      },
      query: async (...args: unknown[]) => {
        assertInTime();
        if (commitsImplicitly(String(args[0]), this.engine)) stack.fail(IMPLICIT_COMMIT);
        hasWritten ||= isWrite(String(args[0]));
        return await stack.query(runner, () => this.#query(...args));
      },
      stream: async (...args: [string]) => {
        assertInTime();
        return await stack.stream(runner, () => this.#stream(...args));
      },
      startTransaction: async (level?: string) => {
        assertInTime();
        isManual = true;
        await this.#begin(runner, parent, level);
      },
      commitTransaction: () => finish('released'),
      rollbackTransaction: () => finish('rolled back'),
      release: () => Promise.resolve(void Object.assign(runner, { isReleased: true })),
    };
  }

  async #begin(runner: QueryRunner, parent: QueryRunner, level: string | undefined): Promise<void> {
    await this.#stack.begin(runner, parent);
    if (level === undefined) return;
    const actual = await readIsolation(runner, this.engine, this.isolation);
    if (isAtLeast(actual, level)) return;
    this.#stack.fail(
      `A nested transaction asked for ${level}, but with \`joinRepositories\` it is a savepoint in a ${actual} transaction. ` +
        'Remove its isolation level, or set that level on the DataSource or in the `isolation` option of fencedTransaction().',
    );
  }
}
