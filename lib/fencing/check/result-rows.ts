export type Fields = Readonly<Record<string, unknown>>;

export const getFields = (value: unknown): Fields => Object(value) as Fields;

/** Returns the rows of a result that has the form `rows`, `{ rows }` or `[rows, fields]`. */
export function getRows(result: unknown): Fields[] {
  const outer = getFields(result)['rows'] ?? result;
  const rows: unknown = Array.isArray(outer) && Array.isArray(outer[0]) ? outer[0] : outer;
  return Array.isArray(rows) ? rows.map(getFields) : [];
}

export function getFirstRow(result: unknown): Fields {
  return getRows(result)[0] ?? {};
}
