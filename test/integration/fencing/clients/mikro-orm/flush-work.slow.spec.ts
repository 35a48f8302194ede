import { installForChild, useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';

const SCRIPT = 'test/integration/fencing/clients/mikro-orm/flush-work.child.mjs';
const BUILD = process.env['DIFFERENTIAL_BUILD'] ?? '.';
const PROGRAMS = ['reads rows', 'creates entities of two types in turns'];
const SIZES = [200, 2_000];

/** Numbers of function calls: those of `em.transactional()`, and those that a joined method adds. */
interface Work {
  readonly plain: number;
  readonly added: number;
}

const bank = useBank('postgres');

describe.each(IS_FULL_RUN ? [6, 7] : [6])('with MikroORM %i, the work that a joined method adds', (version) => {
  let results: Record<string, [few: Work, many: Work]>;

  beforeAll(async () => {
    const program = version === 7 ? await installForChild('clients') : process.execPath;
    await bank.query('DELETE FROM nestjs_locked_fences');
    const options = { url: bank.adminUrl, version, build: BUILD, programs: PROGRAMS, sizes: SIZES };
    const { code, output } = await runNode(['--no-deprecation', SCRIPT, JSON.stringify(options)], { program });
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
