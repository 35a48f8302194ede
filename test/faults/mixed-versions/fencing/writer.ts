import type { Lease, LeaseSet } from '../../../../lib/core/index.js';
import type { Application, Method } from './application.js';

/** How a fenced transaction has ended. Any other error fails the test. */
export type Outcome = 'committed' | 'rolled back' | { readonly staleKey: unknown };

export type Ending = 'commit' | 'rollback';

export interface OpenTransaction {
  /** Ends the transaction, and resolves when it has ended. */
  end(ending: Ending): Promise<Outcome>;
}

class RollbackError extends Error {}

/** One version of the package, with one way to fence a transaction. */
export class Writer {
  constructor(
    private readonly getApplication: () => Application,
    private readonly method: Method,
  ) {}

  acquire(...keys: [string, ...string[]]): Promise<Lease | LeaseSet> {
    return this.getApplication().acquire(...keys);
  }

  /** Records `name` in a fenced transaction, which stays open until `beforeCommit` has settled. */
  async write(
    name: string,
    lease: Lease | LeaseSet,
    tick?: Date,
    beforeCommit?: () => Promise<void>,
  ): Promise<Outcome> {
    try {
      await this.getApplication().transaction(this.method, lease, { tick }, async (query) => {
        await query(`INSERT INTO writes VALUES ('${name}')`);
        await beforeCommit?.();
      });
      return 'committed';
    } catch (error) {
      if (error instanceof RollbackError) return 'rolled back';
      // Each version has its own error classes.
      const { name: errorName, key } = error as { name?: unknown; key?: unknown };
      if (errorName === 'StaleTokenError') return { staleKey: key };
      throw error;
    }
  }

  /** Like `write`, but resolves while the transaction is still open. */
  begin(name: string, lease: Lease | LeaseSet, tick?: Date): Promise<OpenTransaction> {
    return new Promise((onOpen, onFailure) => {
      const pause = (): Promise<void> =>
        new Promise((commit, rollBack) => {
          onOpen({
            end(ending) {
              if (ending === 'commit') commit();
              else rollBack(new RollbackError());
              return outcome;
            },
          });
        });
      const outcome = this.write(name, lease, tick, pause);
      outcome.then((early) => onFailure(new Error(`The transaction ended: ${JSON.stringify(early)}`)), onFailure);
    });
  }
}
