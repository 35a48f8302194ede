import { installForChild, useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';

const SCRIPT = 'test/integration/fencing/clients/mikro-orm/relations.child.mjs';

/** The test's title, and the name of its scenario in the child script. */
const CASES = [
  ['stores a new one-to-one relation to a returned entity', 'linked'],
  ['keeps a returned entity that is assigned to its one-to-one relation again', 'assigned'],
  ['keeps a returned entity that is passed to set() of its collection', 'kept'],
  ['removes a returned entity from a collection that the method has not loaded', 'removed'],
  ['clears the relations to a returned entity that the request deletes', 'deleted'],
  ['keeps the pivot row of an item whose deletion a savepoint has rolled back', 'restored'],
  ['takes a moved entity from its former parent', 'moved'],
  ['flushes a change to a returned collection', 'collection'],
  ['keeps the unflushed order of a collection', 'reordered'],
  ['serializes the relations of a new entity as objects', 'created'],
  ['serializes a collection as populated() has asked', 'unpopulated'],
  ['initializes the Ref of a lazy NULL column', 'lazy'],
  ['initializes a returned Ref when it is loaded', 'reference'],
  ["gives the request's reference its subclass", 'subclass'],
] as const;

const bank = useBank('postgres');

describe.each(IS_FULL_RUN ? [6, 7] : [6])('like em.transactional() of MikroORM %i, a fenced transaction', (version) => {
  let results: Record<(typeof CASES)[number][1] | 'released', { expected: unknown; actual: unknown }>;

  beforeAll(async () => {
    const folder = version === 7 ? 'clients' : '';
    const program = folder ? await installForChild(folder) : process.execPath;
    await bank.query('DELETE FROM nestjs_locked_fences');
    const { code, output } = await runNode([SCRIPT, bank.adminUrl, folder], { program });
    if (code !== 0) throw new Error(output);
    results = JSON.parse(output) as typeof results;
  }, 600_000);

  it.each(CASES)('%s', (_, name) => {
    expect(results[name].actual).toEqual(results[name].expected);
  });

  it("removes an item that a successful savepoint has deleted from the request's collection", () => {
    expect(results.released.actual).toMatchObject({ result: '{"outcome":"deleted","tags":[2]}' });
  });
});
