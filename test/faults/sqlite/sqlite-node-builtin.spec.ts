import { installNode } from '../../../scripts/support/other-node.mjs';
import { nodeSqlite } from '../../../lib/backends/sql/sqlite/engines/node-sqlite.engine.js';
import { runNode } from '../../support/processes/run-node.js';
import { SQLITE_ENGINES } from '../../support/clients/sqlite-engines.js';

/** What a lock file must do, whoever opens it. */
const SPECS = [
  ...['sqlite.spec', 'sqlite-close', 'sqlite-keys', 'sqlite-options', 'sqlite-purge'].map(
    (name) => `test/integration/backends/sqlite/${name}`,
  ),
  ...['sqlite/sqlite-waiting', 'sqlite/sqlite-aftermath', 'sqlite/sqlite-full', 'threads'].map(
    (name) => `test/faults/${name}`,
  ),
];

describe('the SQLite in Node itself', () => {
  it('keeps every rule of a lock file', async () => {
    if (nodeSqlite()) {
      // The specs themselves run on it, as on the other engines.
      expect(SQLITE_ENGINES).toContain('node:sqlite');
      return;
    }
    const jest = ['--experimental-vm-modules', 'node_modules/jest/bin/jest.js', '--maxWorkers=1', ...SPECS];
    const { code, output } = await runNode([...jest, '-t', 'node:sqlite'], { program: await installNode('24') });
    expect({ code, output }).toEqual({ code: 0, output: expect.stringMatching(/^Tests: .* \d\d+ passed/m) });
  }, 300_000);
});
