// Reports an unsafe use of a fenced transaction, such as a write that goes around it. If `strict` or `batch` refuses
// the mistake, the report throws, and the transaction cannot commit. Otherwise the mistake causes a warning.

import { LockUsageError } from '../../../core/contract/errors.js';
import type { StrictMode } from '../../../core/diagnostics/strict-mode.js';
import { type WarningId, WARNINGS } from '../../../core/warnings/warning-catalogue.js';

/** The part of `UnitOfWork` that a report needs. */
interface Unit {
  readonly call: { readonly method?: string | undefined };
  readonly isBatch: boolean;
  readonly strict: StrictMode | undefined;
  fail<E>(error: E): E;
  warn(id: WarningId, problem: string): void;
}

const refusedUnits = new WeakSet<Unit>();

/** @param problem The rest of a sentence whose subject is the method. */
export function reportMistake(unit: Unit, id: WarningId, problem: string): void {
  refuseIfStrict(unit, id, describe(unit, problem));
  unit.warn(id, problem);
}

/**
 * Like {@link reportMistake}, but `strict` decides even in a method with `batch`. Use it for a mistake that gets no
 * worse if the method runs again.
 */
export function reportUnlessAllowed(unit: Unit, id: WarningId, problem: string): void {
  refuseUnlessAllowed(unit, id, describe(unit, problem));
  unit.warn(id, problem);
}

function describe(unit: Unit, problem: string): string {
  return `${unit.call.method ?? 'A callback of fencedTransaction()'} ${problem}`;
}

/**
 * A method with `batch` is always strict about an unsafe mistake.
 *
 * @throws LockUsageError if the mistake is refused. The transaction then cannot commit.
 */
export function refuseIfStrict(unit: Unit | undefined, id: WarningId, message: string): void {
  if (unit?.isBatch && WARNINGS[id] === 'error') {
    throw unit.fail(
      new LockUsageError(`${message} With \`batch\`, this is always refused, because the method may run again.`),
    );
  }

  if (unit) refuseUnlessAllowed(unit, id, message);
}

function refuseUnlessAllowed(unit: Unit, id: WarningId, message: string): void {
  unit.strict?.check(id, message, (error) => {
    refusedUnits.add(unit);
    unit.fail(error);
  });
}

/** Whether `strict` has refused something in this unit. */
export function hasRefusedMistake(unit: Unit): boolean {
  return refusedUnits.has(unit);
}
