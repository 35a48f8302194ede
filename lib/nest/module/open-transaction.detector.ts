import { Logger } from '@nestjs/common';

type Function = (...args: never[]) => unknown;

interface Manager {
  readonly queryRunner?: { readonly isTransactionActive?: boolean };
}

/** Tells whether the running work is inside of a transaction. */
type Witness = () => boolean;

/**
 * Notices locks that are taken inside of a transaction: they go back before it commits, and the next holder does not see what was
 * written. Only some transactions can be seen from outside, so this is a warning and no rule.
 */
export class OpenTransactionDetector {
  readonly #witnesses: Witness[] = [];
  readonly #told = new Set<string>();

  /** @param candidates whatever the application provides */
  discover(candidates: Iterable<unknown>): void {
    for (const candidate of new Set(candidates)) {
      const witness = attempt(() => witnessOf(candidate));
      if (witness) this.addProbe(witness);
    }
  }

  addProbe(witness: Witness): void {
    this.#witnesses.push(witness);
  }

  /** @param isJoined whether the running work holds the key already: then that lock counts */
  warnIfInTransaction(method: string, isJoined: () => boolean): void {
    if (this.#witnesses.length === 0 || this.#told.has(method)) return;
    if (!this.#witnesses.some((isOpen) => attempt(isOpen)) || isJoined()) return;
    this.#told.add(method);
    new Logger('nestjs-locked').warn(
      `${method} takes its lock inside of a transaction. The lock goes back before the transaction commits, so the next holder ` +
        'does not see what was written. Put @Locked above @Transactional, or begin the transaction inside of the locked method.',
    );
  }
}

/** Some providers refuse to be asked outside of a request: the proxies of nestjs-cls do. Nothing is known then. */
function attempt<T>(ask: () => T): T | undefined {
  try {
    return ask();
  } catch {
    return undefined;
  }
}

function witnessOf(candidate: unknown): Witness | undefined {
  const { manager, createQueryRunner, isTransactionActive, withTransaction } = Object(candidate) as {
    readonly [name: string]: unknown;
  };
  // A DataSource of TypeORM: inside of its transactions typeorm-transactional gives it another manager.
  if (typeof createQueryRunner === 'function' && isObject(manager)) {
    return () => (candidate as { readonly manager: Manager }).manager.queryRunner?.isTransactionActive === true;
  }
  // TransactionHost of nestjs-cls, for whichever database.
  if (typeof isTransactionActive === 'function' && typeof withTransaction === 'function') {
    return () => Reflect.apply(isTransactionActive as Function, candidate, []) === true;
  }
  return undefined;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
