// A backend must open within its operation timeout, so each additional round trip fails the start on some distant server.
import { createMarkTableEarly, prepareTable } from '../../../../lib/backends/sql/pool/server.js';
import { systemClock } from '../../../../lib/core/time/clock.js';

const DDL = 'CREATE TABLE locks';

/** An imitation of a server, which only knows whether the table exists. */
function createServer(hasTable: boolean) {
  const statements: string[] = [];
  const run = async (text: string): Promise<unknown> => {
    statements.push(text);
    hasTable ||= text === DDL;
    if (!hasTable) throw Object.assign(new Error('No such table.'), { code: 'MISSING' });
    return undefined;
  };
  return { run, statements };
}

it.each([true, false])('prepares a table with five statements (it exists: %s)', async (hasTable) => {
  const { run, statements } = createServer(hasTable);
  const createErrors = { missing: ['MISSING'], forbidden: [], existing: [] };

  const isNew = await prepareTable(run, { table: 'locks', column: 'owner', ddl: DDL, createErrors });

  expect(isNew).toBe(!hasTable);
  expect(statements.map((text) => text.split(' ')[0])).toEqual(['SELECT', 'CREATE', 'INSERT', 'UPDATE', 'DELETE']);
});

it('reads the table if the catalogue cannot tell whether it exists', async () => {
  const { run } = createServer(true);
  const createErrors = { missing: ['MISSING'], forbidden: [], existing: [] };
  const isReadable = async (): Promise<undefined> => undefined;

  expect(await prepareTable(run, { table: 'locks', column: 'owner', ddl: DDL, createErrors, isReadable })).toBe(false);
});

it.each([
  ['creates the marks table if the opening has time left', 0, [DDL]],
  ['leaves the marks table to its first use if the opening was slow', 60_000, []],
])('%s', async (_, elapsedMs, expected) => {
  const { run, statements } = createServer(true);

  await createMarkTableEarly(run, DDL, systemClock.mono() - elapsedMs, 60_000);

  expect(statements).toEqual(expected);
});
