import cassandra from 'cassandra-driver';

/** Formats a row as an INSERT statement that SQL and CQL accept. */
export function toInsert(table: string, row: Record<string, unknown>): string {
  return `INSERT INTO ${table} (${Object.keys(row).join(', ')}) VALUES (${Object.values(row).map(toLiteral).join(', ')})`;
}

export function toSingleLine(statement: unknown): string {
  return String(statement).replaceAll(/\s+/g, ' ').trim();
}

function toLiteral(value: unknown): string {
  if (value === null) return 'NULL';
  if (value instanceof Date) return `'${value.toISOString()}'`;
  if (typeof value === 'number' || value instanceof cassandra.types.Uuid) return value.toString();
  if (typeof value !== 'string' && !Buffer.isBuffer(value)) throw new Error('A column has an unsupported type.');

  const text = value.toString();
  if (/['\\\n]/.test(text)) throw new Error(`The databases escape this value differently: ${text}`);
  return `'${text}'`;
}
