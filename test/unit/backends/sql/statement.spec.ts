import { sqlTag } from '../../../../lib/backends/sql/table/statement.js';

describe('a statement with named parameters', () => {
  it.each([
    ['?', 'SELECT ?::text, ?, ?', [2, 1, 2]],
    ['$', 'SELECT $2::text, $1, $2', [1, 2]],
  ] as const)('compiles to %s placeholders and binds values in their order', (placeholder, text, values) => {
    const statement = sqlTag(placeholder)('a', 'b')`SELECT :b::text, ${':a'}, :b`;
    expect(statement.text).toBe(text);
    expect(statement.bind({ a: 1, b: 2 })).toEqual(values);
  });

  it('names result columns after the keys of its select list', () => {
    const statement = sqlTag('?')()`SELECT ${{ last: 'last_token', owner: 'owner' }}, 1 FROM locks`;
    expect(statement.text).toBe('SELECT last_token, owner, 1 FROM locks');
    expect(statement.read([7, null, 1])).toEqual({ last: 7, owner: null });
  });

  it('rejects a parameter that is not declared', () => {
    expect(() => sqlTag('?')('key')`SELECT :kye`).toThrow(':kye is not declared');
  });
});
