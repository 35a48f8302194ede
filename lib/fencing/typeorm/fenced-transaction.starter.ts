import type { DataSource, QueryRunner } from 'typeorm';
import type { LockErrorContext } from '../../core/contract/errors.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import { createTickFences } from '../../core/recipes/once/tick-fence.js';
import { createFenceStatements, type FenceStatements } from '../fence.statements.js';
import { toFencingTokens } from '../to-fencing-tokens.js';
import type { FencingToken } from '../fencing-token.js';
import { raiseFences } from '../raise-fences.js';
import type { Statement } from '../statement.js';
import { backOff } from '../../sql-common/back-off.js';
import { createServerTimeouts } from './server-timeouts.js';
import { diagnoseFenceError } from './fence.diagnosis.js';
import type { EngineAdapter } from './engine.adapter.js';
import { connectFromPool } from './pool.js';
import { beginTransaction, type FencedTransactionOptions, type OpenTransaction } from './transaction.js';

/** Thrown inside a transaction to have a row inserted outside of it. */
class MissingFence extends Error {
  constructor(readonly fence: FencingToken) {
    super('A fence has no row yet.');
  }
}

/** Begins a transaction with the guard, as often as it takes while the lease is held. */
export class FencedTransactionStarter {
  readonly #statements: FenceStatements;
  readonly #leases: readonly Lease[];
  /** Those whose row is sure to be there. */
  readonly #made = new Set<string>();

  constructor(
    private readonly place: EngineAdapter,
    private readonly lease: Lease | LeaseSet,
    private readonly options: FencedTransactionOptions,
  ) {
    const { engine, schema } = place;
    this.#statements = createFenceStatements({ engine, schema, table: options.table });
    this.#leases = leasesOf(lease);
  }

  /** Whether the lease leaves time for another attempt. @throws LockLostError when it is lost */
  mayWait(): boolean {
    this.lease.assertHeld();
    return this.#leases.every((lease) => lease.remainingMs > 0);
  }

  /** @throws what the last attempt failed with */
  async begin(source: DataSource): Promise<OpenTransaction> {
    for (let failed = 1; ; failed++) {
      try {
        return await this.#attempt(source);
      } catch (error) {
        if (error instanceof MissingFence) await this.#make(error.fence, source);
        // On SQLite it has waited for the write lock already, and no rival is left once that is had.
        else if (this.place.engine === 'sqlite' || !this.#isRival(error) || !this.mayWait()) throw error;
      }
      await backOff(failed);
    }
  }

  /** The lease is renewed during the transaction, so the timeouts follow its full length and not the time that is left. */
  get #timeoutMs(): number {
    return Math.min(...this.#leases.map((lease) => lease.lengthMs ?? lease.remainingMs));
  }

  #isRival(error: unknown): boolean {
    return diagnoseFenceError(this.place.engine, error).kind === 'rival';
  }

  async #attempt(source: DataSource): Promise<OpenTransaction> {
    const { engine } = this.place;
    const fences = [...toFencingTokens(this.lease), ...this.#fencesOfTick()];
    const bounds = createServerTimeouts(engine, this.#timeoutMs);
    const isolation = engine === 'sqlite' ? undefined : this.options.isolation;
    let sent = 0;
    const first = async (runner: QueryRunner): Promise<void> => {
      await this.place.acquireWriteLock(() => this.mayWait());
      await raiseFences(fences, {
        statements: { ...this.#statements, raise: (fence) => this.#statements.raise(fence, bounds.fromClause) },
        run: (statement) => run(runner, bounds.wrap?.(statement, sent++ === 0) ?? statement),
        insert: (fence) => this.#insert(fence, runner),
      });
    };
    // SQLite's own connection is there already.
    const connectFirst = (runner: QueryRunner): Promise<void> =>
      connectFromPool(runner, () => this.mayWait(), getErrorContext(this.lease));
    return await beginTransaction(source, {
      ...{ isolation, afterBegin: first, restore: bounds.restore },
      connect: engine === 'sqlite' ? undefined : connectFirst,
    });
  }

  /** Behind those of the lease: who is no holder any more has nothing to say about ticks. */
  #fencesOfTick(): readonly FencingToken[] {
    const { tick } = this.options;
    const [lease] = this.#leases;
    return tick && lease ? createTickFences(lease.storeKey, tick.getTime()) : [];
  }

  /** Not in the transaction: two that saw the same gap and insert into it would be in a deadlock (MySQL). */
  async #insert(fence: FencingToken, runner: QueryRunner): Promise<void> {
    // SQLite has one writer, and this is it.
    if (this.place.engine === 'sqlite') await run(runner, this.#statements.insert(fence));
    else if (!this.#made.has(fence.storeKey)) throw new MissingFence(fence);
  }

  async #make(fence: FencingToken, source: DataSource): Promise<void> {
    const { sql, params } = this.#statements.insert(fence);
    try {
      await source.query(sql, [...params]);
      this.#made.add(fence.storeKey);
    } catch (error) {
      if (!this.#isRival(error) || !this.mayWait()) throw error;
    }
  }
}

/** What an error of ours is about. */
export function getErrorContext(lease: Lease | LeaseSet): LockErrorContext {
  const [first] = leasesOf(lease);
  return { key: first?.storeKey, backend: first?.backend };
}

function leasesOf(lease: Lease | LeaseSet): readonly Lease[] {
  return 'leases' in lease ? lease.leases : [lease];
}

async function run(runner: QueryRunner, { sql, params }: Statement): Promise<number> {
  const { affected } = await runner.query(sql, [...params], true);
  return affected ?? 0;
}
