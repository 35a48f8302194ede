export type Fields = Readonly<Record<string, unknown>>;

export const getFields = (value: unknown): Fields => Object(value) as Fields;

/** Returns the rows of a result that has the form `rows`, `{ rows }` or `[rows, fields]`. */
export function getRows(result: unknown): Fields[] {
  let rows = getFields(result)['rows'] ?? result;
  // A compound statement adds a level.
  while (Array.isArray(rows) && Array.isArray(rows[0])) rows = rows[0];
  return Array.isArray(rows) ? rows.map(getFields) : [];
}

export function getFirstRow(result: unknown): Fields {
  return getRows(result)[0] ?? {};
}
