/**
 * The values of `sql_mode` that change the meaning of the backend's statements. ORACLE uses another grammar,
 * EMPTY_STRING_IS_NULL makes every comparison with '' fail, and HIGH_NOT_PRECEDENCE negates only the left operand of LIKE.
 */
const CONFLICTING_MODES = new Set(['ORACLE', 'EMPTY_STRING_IS_NULL', 'HIGH_NOT_PRECEDENCE']);

/**
 * Returns the statement that each lock connection must run first, if the server's `sql_mode` needs one. It is not sent
 * otherwise, because a proxy stops sharing a connection once its session has been changed.
 */
export function getSessionSetup(sqlMode: string | null): string | undefined {
  const hasConflict = sqlMode?.split(',').some((mode) => CONFLICTING_MODES.has(mode));
  return hasConflict ? "SET SESSION sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'" : undefined;
}
