/** Returns the same as Kysely's `CompiledQuery.raw()`, which cannot be imported. */
export function compileRawQuery(sql: string): object {
  const query = { kind: 'RawNode', sqlFragments: [sql], parameters: [] };
  return { sql, parameters: [], query, queryId: { queryId: sql } };
}
