// All joined query runners share one connection, and their transactions become savepoints on it. Rolling back to a
// savepoint undoes everything since, whoever sent it. While one is open, only the code inside it may therefore query:
// the runner that began it, and the callback of `transaction()`. Any other query fails the whole transaction.

import { AsyncResource } from 'node:async_hooks';
import type { Readable } from 'node:stream';
import type { QueryRunner } from 'typeorm';
import { LockUsageError } from '../../../../core/contract/errors.js';
import { ContextSlot } from '../../../../core/util/context-slot.js';
import { createLateQueryError } from '../../../transaction/transaction.errors.js';
import { endsMysqlTransaction } from '../deadlock.guard.js';

/** Refers to no runner, because a timer can keep it for long. */
interface Savepoint {
  readonly name: string;
  state: 'open' | 'ending' | 'released' | 'rolled back';
}

/** The savepoints whose callbacks enclose the current async context. */
const entered = new ContextSlot<readonly Savepoint[]>();

const OVERLAP =
  'A nested transaction overlapped with another one, or with a query from outside it. With `joinRepositories`, they share ' +
  'a connection, so one could undo the writes of the other. Await them one after the other.';
const OPEN_STREAM =
  "A stream() was still open, and with `joinRepositories` it occupies the transaction's only connection. Read it to its " +
  'end or destroy it before you send another query or return.';
const OPEN_SAVEPOINT =
  'A nested transaction was still open when the code around it ended. Await it, or commit it or roll it back.';

/** The open savepoints of a joined transaction. Decides which runner may use the connection. */
export class SavepointStack {
  /** Whether the callback of the fenced transaction has ended. From then on, the QueryMonitor alone decides. */
  hasEnded = false;
  readonly #open: { readonly savepoint: Savepoint; readonly owner: QueryRunner }[] = [];
  readonly #begun = new WeakSet<Savepoint>();
  readonly #running = new Set<Promise<unknown>>();
  #stream: Readable | 'opening' | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(private readonly send: (sql: string) => Promise<unknown>) {}

  async query<T>(runner: QueryRunner, send: () => Promise<T>): Promise<T> {
    this.#admit(runner);
    return await this.#track(send());
  }

  stream<T extends Readable>(runner: QueryRunner, open: () => Promise<T>): Promise<T> {
    return this.query(runner, async () => {
      this.#stream = 'opening';
      let stream: T | undefined;
      try {
        // A query that has not reached the connection yet would wait for the stream's reader.
        await Promise.allSettled(this.#running);
        if (this.#failure) throw this.#failure.error;
        stream = await open();
        // Listeners would run in the async context of the socket, and their queries would use the pool.
        stream.emit = AsyncResource.bind(stream.emit.bind(stream));
        return stream;
      } finally {
        this.#stream = stream;
        if (this.#failure) stream?.destroy();
      }
    });
  }

  hasSavepoint(runner: QueryRunner): boolean {
    return this.#open.some(({ owner }) => owner === runner);
  }

  /** @param parent The runner on which the application has started the transaction. */
  async begin(owner: QueryRunner, parent: QueryRunner): Promise<void> {
    if (this.hasEnded) throw createLateQueryError();
    this.#admit(this.hasSavepoint(owner) ? owner : parent);
    // A running query may not have reached the connection yet.
    if (this.#running.size > 0) this.fail(OVERLAP);
    const savepoint: Savepoint = { name: `nestjs_locked_${this.#open.length + 1}`, state: 'open' };
    this.#open.push({ savepoint, owner });
    this.#begun.add(savepoint);
    await this.#track(this.send(`SAVEPOINT ${savepoint.name}`)).catch((error: unknown) => this.#abort(error));
  }

  /** Runs `work` inside the savepoint that `runner` has begun, so that it may use any runner. */
  enter<T>(runner: QueryRunner, work: () => T): T {
    const outer = (entered.getStore() ?? []).filter(({ state }) => state === 'open');
    const own = this.#open.filter(({ owner }) => owner === runner).map(({ savepoint }) => savepoint);
    return entered.run([...outer, ...own], work);
  }

  /** Ends the innermost savepoint. If releasing it fails, it can still be rolled back. */
  async finish(runner: QueryRunner, outcome: 'released' | 'rolled back'): Promise<void> {
    if (this.hasEnded) throw createLateQueryError();
    this.#assertUsable();
    const top = this.#open.at(-1);
    if (top?.owner !== runner || top.savepoint.state !== 'open') this.fail(OPEN_SAVEPOINT);
    const { savepoint } = top;
    savepoint.state = 'ending';
    await Promise.allSettled(this.#running);
    try {
      await this.send(`${outcome === 'released' ? 'RELEASE' : 'ROLLBACK TO'} SAVEPOINT ${savepoint.name}`);
    } catch (error) {
      // TypeORM ignores a failed rollback, and the writes would commit.
      if (outcome === 'rolled back') this.#abort(error);
      savepoint.state = 'open';
      throw error;
    }
    savepoint.state = outcome;
    this.#open.pop();
  }

  /** @throws the reason why the transaction must not commit */
  assertComplete(): void {
    this.#assertUsable();
    if (this.#open.length > 0) this.fail(OPEN_SAVEPOINT);
  }

  end(): void {
    this.hasEnded = true;
    for (const { savepoint } of this.#open) savepoint.state = 'rolled back';
    // ROLLBACK would wait for its reader. A stream that is still opening is destroyed because of the failure.
    if (this.#stream === 'opening') this.#failure ??= { error: new LockUsageError(OPEN_STREAM) };
    else this.#stream?.destroy();
  }

  /** Fails the whole transaction, even if the application catches the error. */
  fail(message: string): never {
    return this.#abort(new LockUsageError(message));
  }

  #abort(error: unknown): never {
    this.#failure ??= { error };
    throw this.#failure.error;
  }

  #admit(runner: QueryRunner): void {
    if (this.hasEnded) return;
    this.#assertUsable();
    const context = (entered.getStore() ?? []).filter((savepoint) => this.#begun.has(savepoint));
    // A slower branch of a rejected `Promise.all()` must not write into the outer transaction.
    if (context.some(({ state }) => state === 'ending' || state === 'rolled back')) throw createLateQueryError();
    const top = this.#open.at(-1);
    if (!top) return;
    if (top.owner !== runner && !context.includes(top.savepoint)) this.fail(OVERLAP);
    if (top.savepoint.state !== 'open') throw createLateQueryError();
  }

  #assertUsable(): void {
    if (this.#failure) throw this.#failure.error;
    const stream = this.#stream;
    if (stream === 'opening' || (stream && !stream.readableEnded && !stream.destroyed)) this.fail(OPEN_STREAM);
  }

  async #track<T>(query: Promise<T>): Promise<T> {
    this.#running.add(query);
    try {
      return await query;
    } catch (error) {
      // The savepoints are gone too, and that error would hide this one.
      if (endsMysqlTransaction(error)) this.#failure ??= { error };
      throw error;
    } finally {
      this.#running.delete(query);
    }
  }
}
