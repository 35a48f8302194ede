import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { FOLDERS, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';

// The count needs its own process, because it resets V8's coverage, which Jest may be collecting too.
const SCRIPT = 'test/integration/fencing/clients/mikro-orm/flush-work.child.mjs';
const PROGRAMS = ['reads rows', 'creates entities of two types in turns'];
const SIZES = [200, 2_000];

/** Numbers of function calls: those of `em.transactional()`, and those that a joined method adds. */
interface Work {
  readonly plain: number;
  readonly added: number;
}

const bank = useBank('postgres');

describe.each(MAJOR_VERSIONS)('with MikroORM %s, the work that a joined method adds', (version) => {
  let results: Record<string, [few: Work, many: Work]>;

  beforeAll(async () => {
    await bank.query('DELETE FROM nestjs_locked_fences');
    const options = { url: bank.adminUrl, folder: FOLDERS[version], programs: PROGRAMS, sizes: SIZES };
    const { code, output } = await runNode(['--no-deprecation', SCRIPT, JSON.stringify(options)]);
    if (code !== 0) throw new Error(output);
    results = JSON.parse(output) as typeof results;
  }, 600_000);

  it.each(PROGRAMS)('grows with the number of rows, not with its square, if the transaction %s', (name) => {
    const [few, many] = results[name]!;

    expect(few.added).toBeGreaterThan(0);
    // Ten times the rows also need more statements, because MikroORM writes 300 rows with each.
    expect(many.added / few.added).toBeLessThan(30);
  });
});
