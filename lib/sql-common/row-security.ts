// Row-level security on PostgreSQL. Without a policy, it rejects writes, but silently hides the rows from reads.

/** Matches the server's error for a rejected write, whose code is that of a missing privilege. */
export const ROW_SECURITY_ERROR = /row-level security/;

export const ROW_SECURITY_ADVICE =
  'Add a policy for the database role: CREATE POLICY locks ON <table> TO <role> USING (true).';

/**
 * Builds a query that returns a row if row-level security hides the whole table from the current role.
 *
 * @param table the quoted name
 */
export function buildHiddenTableQuery(table: string): string {
  const oid = `'${table.replaceAll("'", "''")}'::regclass`;
  const appliesToRole =
    "SELECT FROM unnest(polroles) AS id WHERE CASE id WHEN 0 THEN true ELSE pg_has_role(id, 'USAGE') END";
  return (
    `SELECT 1 AS hidden WHERE row_security_active(${oid}) AND NOT EXISTS (SELECT FROM pg_policy ` +
    `WHERE polrelid = ${oid} AND polpermissive AND polcmd IN ('*', 'r') AND EXISTS (${appliesToRole}))`
  );
}
