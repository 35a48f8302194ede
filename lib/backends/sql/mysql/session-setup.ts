/**
 * The values of `sql_mode` that change the meaning of the backend's statements. ORACLE uses another grammar,
 * EMPTY_STRING_IS_NULL makes every comparison with '' fail, and HIGH_NOT_PRECEDENCE negates only the left operand of LIKE.
 */
const CONFLICTING_MODES = new Set(['ORACLE', 'EMPTY_STRING_IS_NULL', 'HIGH_NOT_PRECEDENCE']);

/**
 * Returns the statement that each lock connection must run first, if the server's settings need one. It is not sent
 * otherwise, because a proxy stops sharing a connection once its session has been changed.
 *
 * The server's settings are read once. If a conflicting mode is added to `sql_mode` later, the application must be
 * restarted.
 */
export function getSessionSetup(sqlMode: string | null, hasSafeUpdates: boolean): string | undefined {
  const assignments: string[] = [];

  if (sqlMode?.split(',').some((mode) => CONFLICTING_MODES.has(mode))) {
    assignments.push("sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'");
  }

  // This setting rejects any write for which the optimizer uses no index, such as the check of the privileges.
  if (hasSafeUpdates) assignments.push('sql_safe_updates = 0');
  return assignments.length > 0 ? `SET SESSION ${assignments.join(', ')}` : undefined;
}
