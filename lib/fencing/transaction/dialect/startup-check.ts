import { LockUsageError } from '../../../core/contract/errors.js';
import { findTableProblem } from '../../check/fence.diagnosis.js';
import { type AdaptedClient, queryOutside } from '../client/client-adapter.js';
import { detectDialect } from './dialect.detector.js';

/** Returns why fenced transactions will fail, or `undefined` if they will not, or if the database is unreachable. */
export async function findFenceTableProblem(adapted: AdaptedClient): Promise<string | undefined> {
  try {
    const { engine } = await detectDialect(adapted);
    return await findTableProblem({ engine }, (sql) => queryOutside(adapted, sql), adapted.adapter.decodeError);
  } catch (error) {
    return error instanceof LockUsageError ? error.message : undefined;
  }
}
