import { toFenceError } from '../../../lib/fencing/check/fence.diagnosis.js';

describe('the error for a missing fence table', () => {
  it.each([
    ['postgres', { code: '42P01' }],
    ['mysql', { code: 'ER_NO_SUCH_TABLE' }],
    ['sqlite', { code: 'SQLITE_ERROR', message: 'no such table: nestjs_locked_fences' }],
  ] as const)('names the table, the features that need it and how to create it on %s', (engine, cause) => {
    expect(toFenceError(cause, { engine, typeorm: {} }, {})).toMatchObject({
      code: 'LOCK_BACKEND',
      cause,
      message:
        'The fence table `nestjs_locked_fences` does not exist. fencedTransaction() and `transaction: true` need it to store fencing tokens. ' +
        `Create it with the TypeORM migration CreateFences1767225600001, or run the SQL from fenceTableDdl('${engine}').`,
    });
  });

  it('names the `schema` command to the user of a registered client', () => {
    expect(toFenceError({ code: 'ER_NO_SUCH_TABLE' }, { engine: 'mysql' }, {})).toMatchObject({
      message: expect.stringContaining('Create it with the SQL from `npx nestjs-locked schema mysql --fences` or'),
    });
  });

  it('uses a custom table name and schema', () => {
    expect(
      toFenceError({ code: '42P01' }, { engine: 'postgres', schema: 'shop', table: 'fences', typeorm: {} }, {}),
    ).toMatchObject({
      message: expect.stringMatching(
        /`shop\.fences` does not exist.*a subclass of.*fenceTableDdl\('postgres', 'fences', 'shop'\)/,
      ),
    });
  });

  it('gives both explanations when MySQL denies access', () => {
    expect(
      toFenceError({ code: 'ER_TABLEACCESS_DENIED_ERROR' }, { engine: 'mysql', table: 'fences' }, {}),
    ).toMatchObject({
      message: expect.stringMatching(
        /`fences` does not exist, or the database user has no access.*fenceTableDdl\('mysql', 'fences'\)/,
      ),
    });
  });
});
