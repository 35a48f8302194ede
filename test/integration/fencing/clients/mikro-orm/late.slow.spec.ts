import { installForChild, useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';

const SCRIPT = 'test/integration/fencing/clients/mikro-orm/late.child.mjs';
const COMMON = ['commit()', 'rollback()', 'execute()'];
const RAW_COMMITS = ['COMMIT as the call fails', 'COMMIT before ROLLBACK', 'COMMIT in any microtask'];

describe.each(IS_FULL_RUN ? (['postgres', 'mariadb'] as const) : (['postgres'] as const))('on %s', (engine) => {
  const bank = useBank(engine);

  describe.each(IS_FULL_RUN ? [6, 7] : [6])('a task that outlives a fenced transaction of MikroORM %i', (version) => {
    const scenarios = version === 7 ? [...COMMON, 'getKysely()', 'getKysely() with options'] : COMMON;
    let results: Record<string, unknown>;

    beforeAll(async () => {
      const program = version === 7 ? await installForChild('clients') : process.execPath;
      const name = version === 7 ? 'MikroORM 7' : 'MikroORM';
      const { code, output } = await runNode([SCRIPT, name, bank.url, ...scenarios, ...RAW_COMMITS], { program });
      if (code !== 0) throw new Error(output);
      results = JSON.parse(output) as typeof results;
    }, 600_000);

    it.each(scenarios)('is refused and stores nothing if it calls %s', (scenario) => {
      expect(results[scenario]).toEqual({ statuses: ['rejected'], balance: 100 });
    });

    // On MariaDB, the statement may follow the library's own ROLLBACK, and then succeeds without an effect.
    it.each(RAW_COMMITS)('stores nothing if it sends %s', (scenario) => {
      const statuses = engine === 'postgres' ? ['rejected'] : expect.any(Array);
      expect(results[scenario]).toEqual({ statuses, balance: 100 });
    });
  });
});
