import { installForChild, useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';

const SCRIPT = 'test/integration/fencing/clients/mikro-orm/branches.child.mjs';
const BUILD = process.env['DIFFERENTIAL_BUILD'] ?? '.';
const CHANGED_TAGS = /^LockUsageError: .* changed the collection `tags` of .* Item/;
const VERSIONS = [
  ['6', ''],
  ['7', 'clients'],
  ['7.1', 'mikro-orm-7.1'],
] as const;

describe.each(['postgres', 'mariadb'] as const)('on %s', (engine) => {
  const bank = useBank(engine);
  // The folder of 7.1 has no MySQL driver.
  const versions = VERSIONS.filter(
    ([version]) => version === '6' || (IS_FULL_RUN && (version === '7' || engine === 'postgres')),
  );

  describe.each(versions)("with MikroORM %s, during another branch's flush, a transaction", (_, folder) => {
    /** The outcomes with the flush at the end of a joined method, and with one that the method calls itself. */
    let results: Record<string, unknown>;

    beforeAll(async () => {
      const program = folder ? await installForChild(folder) : process.execPath;
      await bank.query('DELETE FROM nestjs_locked_fences');
      const options = JSON.stringify({ url: bank.adminUrl, folder, build: BUILD });
      // pg deprecates the parallel queries of MikroORM 6.
      const { code, output } = await runNode(['--no-deprecation', SCRIPT, options], { program });
      if (code !== 0) throw new Error(output);
      // MikroORM 7.1 causes a warning, which precedes the results.
      results = JSON.parse(output.slice(output.indexOf('{"'))) as typeof results;
    }, 600_000);

    it.each([
      ['the lines of five branches', [1, 2, 3, 4, 5, 6]],
      ['the lines of five branches in a savepoint', [1, 2, 3, 4, 5, 6]],
      ['a creation', [1, 2]],
      ['a removal', []],
      ['a creation that is removed again', [1]],
      ['the removal of an entity that is being inserted', [1]],
      ['the removal of an entity that is being updated', []],
      ['a column that is being updated', [8]],
      ['the old value of a column', [10]],
      ['another column', ['z', 'b']],
      ['a change inside a JSON value', [1]],
      ['a column that is being set to an expression', [3]],
      ['an expression, once', [9]],
      ['a column that is being inserted', [1, 3]],
      ['a column with a default', ['paid']],
      ['a column whose default is being read', ['paid']],
      ['a unique column that is written separately', ['v', 'w']],
      ['an orphan', [2]],
      ['a moved child', [2]],
      ['a new child', [1, 2, 9]],
      ['the replacement of children that are not loaded', [9]],
      ['a tag that a hook adds to a collection that will be written', [1, 2, 3]],
      ['a payload that a subscriber edits, once', [8]],
      ['the SQL of a hook that reloads its entity, once', [109]],
      ['new entities that refer to each other', [1, 4]],
      ['an added tag', [1, 3]],
      ['a removed tag', []],
      ['a tag that is added on the inverse side', [1, 3]],
      ['a tag of another item that shares a tag with the written one', [2, 3]],
      ['an entity that is completed after a query', [1, 3]],
      ['a change that a later query must see', [1, 2, 20]],
      ['a change before a queued flush', [8]],
      ['a change after a failed flush and refresh()', [9]],
      ['a removal that a subscriber turns into one update', [7]],
      ['the removal of a child whose collection a hook loads', [2]],
      ['the work of a joined method that a hook calls', [9]],
      ['a child that moves to a collection that is then loaded', [2]],
      ['the old value of a column that a hook has read in a fork', [10]],
    ])('stores %s', (scenario, stored) => {
      expect(results[scenario]).toEqual([{ stored }, { stored }]);
    });

    it.each([
      'clear() during the flush',
      'clear() after the flush',
      'a creation in a hook',
      'its own work after a failed flush',
      'a removal before a failed flush',
    ])('discards what MikroORM discards: %s', (scenario) => {
      expect(results[scenario]).toEqual([{ stored: [1] }, { stored: [1] }]);
    });

    it.each([
      ['a creation during a failed flush', [1], /^LockUsageError: .* created or removed .* Line/],
      ['a flush that is queued behind a failed one', [10], /declined/],
      ['a cancelled removal', [1], /^LockUsageError: .* cancelled the removal of .* Line/],
      ['a rescued orphan', [1, 2], /^LockUsageError: .* cancelled the removal of .* Part/],
      ['a new tag in a collection that will be written', [1], CHANGED_TAGS],
      ['a tag in a collection that is being written', [1], CHANGED_TAGS],
      ['the removal of a tag that is being added', [1], CHANGED_TAGS],
      ['the replacement of a collection that is not loaded', [1], CHANGED_TAGS],
      ['a tag of a new item that the flush has taken out', [], CHANGED_TAGS],
      ['an entity that is begun just before the flush', [1], /^LockUsageError: .* had not completed .* Line/],
      ['a child without a key in a replacement that will be written', [1, 2], /^LockUsageError: .* `parts` of .* Item/],
      ['refresh()', [10], /^LockUsageError: .* reloaded .* Item/],
      ['a query with refresh', [10], /^LockUsageError: .* reloaded .* Item/],
      ["a hook's refresh of other columns", [10], /^LockUsageError: .* reloaded .* Item/],
    ])('rolls back after %s', (scenario, stored, message) => {
      const outcome = { stored, error: expect.stringMatching(message) as unknown };
      expect(results[scenario]).toEqual([outcome, outcome]);
    });

    it("adds no subscriber to the application's event manager", () => {
      expect(results['sharedSubscribers']).toBe(0);
    });
  });
});
