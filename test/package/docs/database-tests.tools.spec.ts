// Runs the tests of the manual that need PostgreSQL. snippets.spec.ts checks their types.
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { jest } from '@jest/globals';
import * as typeorm from 'typeorm';
import { requireTool } from '../../support/fencing/typeorm-0.3.fixture.js';
import { assertDeclared } from '../../support/servers/assert-declared.mjs';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';
import { DATABASE_TESTS_PAGE, readPages } from './snippet.js';

let server: SqlServer;

beforeAll(async () => {
  server = await startPostgres();
  process.env['TEST_DATABASE_URL'] = server.adminUrl;
}, 120_000);
afterEach(async () => {
  expect(await server.administer((query) => query('SELECT * FROM item'))).toEqual([]);
});
afterAll(() => server.stop());

// The real package must patch the copy of TypeORM that the snippets use.
assertDeclared(['tools/typeorm-0.3']);
jest.doMock(requireTool.resolve('typeorm'), () => typeorm);
const TOOL = 'typeorm-transactional-tests';
jest.unstable_mockModule(TOOL, () => requireTool(TOOL) as object, { virtual: true });

for (const { file, code } of (await readPages()).get(DATABASE_TESTS_PAGE)!) {
  const path = resolve('.tmp/database-tests', file!);
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, code);
  await import(path);
}
