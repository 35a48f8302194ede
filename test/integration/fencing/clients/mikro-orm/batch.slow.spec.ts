// A run with `batch` starts from the registered manager, so it would ignore the tenant of a request's manager.
import { installForChild, useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';

/** The test's title, the name of a scenario in the child script, and the expected observations. */
type Case = readonly [title: string, name: string, expected: unknown];

const SCRIPT = 'test/integration/fencing/clients/mikro-orm/batch.child.mjs';
const SECOND_REFUSED = { outcomes: [[1], 'LOCK_USAGE', [3]], runs: [[1, 3]] };
const CASES: readonly Case[] = [
  [
    "merges requests that have only the application's filters",
    'unchanged',
    { outcomes: [[1], [2], [3]], runs: [[1, 2, 3]] },
  ],
  ['refuses a request with its own filter', 'filter', SECOND_REFUSED],
  ["refuses a request that has replaced one of the application's filters", 'replacedFilter', SECOND_REFUSED],
  ['refuses a request with its own filter parameters', 'parameters', SECOND_REFUSED],
  [
    'refuses such a request if it would be granted the lock',
    'parametersOfFirst',
    { outcomes: ['LOCK_USAGE', [2], [3]], runs: [[2, 3]] },
  ],
  ['refuses a request with its own schema', 'schema', SECOND_REFUSED],
  ['refuses an entity anywhere in an item', 'entity', Array(7).fill('LOCK_USAGE')],
];

const bank = useBank('postgres');

describe.each(IS_FULL_RUN ? [6, 7] : [6])('a method with `batch` on MikroORM %i', (version) => {
  let results: Record<string, unknown>;

  beforeAll(async () => {
    await bank.query('INSERT INTO accounts VALUES (1, 100), (2, 100), (3, 100) ON CONFLICT DO NOTHING');
    const program = version === 7 ? await installForChild('clients') : process.execPath;
    const args = [version === 7 ? 'MikroORM 7' : 'MikroORM', bank.url, ...CASES.map(([, name]) => name)];
    const { code, output } = await runNode([SCRIPT, ...args], { program });
    if (code !== 0) throw new Error(output);
    results = JSON.parse(output) as typeof results;
  }, 600_000);

  it.each(CASES)('%s', (_, name, expected) => {
    expect(results[name]).toEqual(expected);
  });
});
