import type { LockUsageError } from '../../core/contract/errors.js';
import type { SqlEngine } from '../../sql-common/engine.js';
import { commitsImplicitly, controlsTransaction } from '../transaction-control.js';
import { createEndedError, createLateQueryError } from '../transaction.errors.js';
import { clientScopes } from './current-transaction.js';
import { intercept } from '../intercept.js';
import { hasMethods, type TransactionClient } from './transaction-client.js';

/** The member of a built-in client that reports its statements to a monitor. Spreading the client keeps it. */
export const WATCH = Symbol('watch');

/** Connects the monitor to a transaction, and returns the object that the callback receives in place of `tx`. */
export type Watch = (tx: object, monitor: StatementMonitor) => object | Promise<object>;

/**
 * - `open`: the callback runs, and then the first open check. Nobody may end the transaction.
 * - `sealed`: the callback's statements are late. The library may end the transaction.
 * - `handed back`: the client runs its hooks, and then its own COMMIT or ROLLBACK.
 * - `ended`: the client has sent that statement, so the connection may belong to another call at any moment.
 */
type Phase = 'open' | 'sealed' | 'handed back' | 'ended';

/** Decides which statements may run on the connection of one fenced transaction. */
export class StatementMonitor {
  /** Whether every statement on the connection passes {@link admit}. */
  seesAll = false;
  /** Set once the callback has tried to end the transaction, which must then roll back. */
  refusal: LockUsageError | undefined;
  /** Resolves to whether the transaction has committed. */
  readonly outcome: Promise<boolean>;
  #settle!: (hasCommitted: boolean) => void;
  #phase: Phase = 'open';
  #callbackTx: unknown;
  #openCheck: string | undefined;
  #isChecked = false;
  readonly #undoAtEnd: (() => void)[] = [];
  readonly #undoAtFinish: (() => void)[] = [];

  constructor(
    readonly client: TransactionClient & { readonly [WATCH]?: Watch },
    readonly engine: SqlEngine,
  ) {
    this.outcome = new Promise((resolve) => (this.#settle = resolve));
  }

  /** Whether it is certain that no statement has followed the last open check. */
  get isChecked(): boolean {
    return this.seesAll && this.#isChecked;
  }

  get isOpen(): boolean {
    return this.#phase === 'open';
  }

  /** Whether the calling code is the callback, or a task that it has started, and not the client or the library. */
  get isCallback(): boolean {
    return this.isOpen || clientScopes.find(({ tx }) => tx === this.#callbackTx) !== undefined;
  }

  /** Returns the object that the callback receives. */
  async watch<Tx>(tx: Tx): Promise<Tx> {
    const watch = this.client[WATCH];
    if (!watch) this.refuseManualEnd(tx);
    return (this.#callbackTx = watch ? await watch(tx as object, this) : tx) as Tx;
  }

  /**
   * Decides on a statement that is about to be sent on the connection.
   *
   * @returns `undefined` if it may run, and otherwise the error for its caller
   */
  admit(sql: string, isCallback = this.isCallback): LockUsageError | undefined {
    if (!this.isOpen && isCallback) return this.refuse();
    const isControl = controlsTransaction(sql, this.engine);
    if (this.isOpen && (isControl || commitsImplicitly(sql, this.engine))) return this.refuse();
    if (isControl) {
      if (this.#phase === 'handed back') this.#end();
      return undefined;
    }
    if (this.#phase === 'ended') return this.refuse();
    // A client may add a comment to the open check.
    this.#isChecked = this.#openCheck !== undefined && sql.includes(this.#openCheck);
    return undefined;
  }

  /** Returns the error for a late statement, or for an attempt to end the transaction. */
  refuse(cause?: unknown): LockUsageError {
    if (this.isOpen) this.refusal = createEndedError(cause);
    // Some clients add their SQL to the message of the error that they receive.
    return this.isOpen ? createEndedError(cause) : createLateQueryError();
  }

  /** Passes these methods of a connection through {@link admit}, until the client ends the transaction. */
  watchMethods(connection: object, ...names: string[]): void {
    const undo = intercept(connection, names, ([statement]) => {
      const refusal = this.admit(getSql(statement));
      if (refusal) throw refusal;
    });
    this.#undoAtEnd.push(undo);
  }

  /**
   * Makes `tx.commit()` and `tx.rollback()` throw in the callback. They would skip the last check of the lease, and
   * release the connection before its session is restored. Sequelize calls `rollback()` itself after a deadlock.
   */
  refuseManualEnd(tx: unknown): void {
    if (!hasMethods(tx, 'commit', 'rollback')) return;
    const undo = intercept(tx as object, ['commit', 'rollback'], ([cause]) => {
      if (this.isCallback) throw this.refuse(cause);
    });
    this.#undoAtFinish.push(undo);
  }

  /** Call this right before sending the open check. */
  expectCheck(sql: string): void {
    this.#openCheck = sql;
    this.#isChecked = true;
  }

  seal(): void {
    this.#phase = 'sealed';
  }

  handBack(): void {
    this.#phase = 'handed back';
  }

  finish(hasCommitted: boolean): void {
    this.#end();
    for (const undo of this.#undoAtFinish.splice(0)) undo();
    this.#settle(hasCommitted);
  }

  #end(): void {
    this.#phase = 'ended';
    for (const undo of this.#undoAtEnd.splice(0)) undo();
  }
}

/** Returns the SQL of a driver's first argument: a string, a query object, a cursor or a template. */
export function getSql(statement: unknown): string {
  if (Array.isArray(statement)) return statement.join('?');
  const { text, sql } = Object(statement) as { text?: unknown; sql?: unknown };
  return [statement, text, sql].find((value) => typeof value === 'string') ?? '';
}
