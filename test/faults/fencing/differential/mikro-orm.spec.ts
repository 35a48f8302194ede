// Like differential.spec.ts, but also compares the request's entities and their next flush. `ALLOWED` in
// mikro-orm.child.mjs lists the allowed differences.
import { installForChild, useBank } from '../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../support/processes/run-node.js';
import { IS_FULL_RUN, SEED } from '../../../support/rounds.js';

const SCRIPT = 'test/faults/fencing/differential/mikro-orm.child.mjs';
const BRANCHES_SCRIPT = 'test/faults/fencing/differential/mikro-orm-branches.child.mjs';
const HOOKS_SCRIPT = 'test/faults/fencing/differential/mikro-orm-hooks.child.mjs';
const SEED_COUNT = Number(process.env['DIFFERENTIAL_SEEDS'] ?? (IS_FULL_RUN ? 3 : 1));
const BUILD = process.env['DIFFERENTIAL_BUILD'] ?? '.';
const SEEDS = Array.from({ length: SEED_COUNT }, (_, i) => SEED + i);

/** Programs that run whatever the seeds are. A step is a name in `mikro-orm.model.mjs` and the ID of a row. */
const EXAMPLES = {
  'fills the inverse side of a new one-to-one relation': [{ loads: [['order', 2]], method: [['invoice: create', 2]] }],
  'keeps an unflushed one-to-one relation': [
    { unflushed: [['invoice: create', 2]], method: [['graph', 2]] },
    { unflushed: [['invoice: detach', 1]], method: [['graph', 1]] },
  ],
  'keeps entities with the same class name apart': [{ loads: [['account', 1]], method: [['bonus', 1]] }],
  'keeps an unflushed value for a NULL column': [{ unflushed: [['note: set', 2]], method: [['order', 2]] }],
  'keeps an unflushed date, JSON value or embeddable if the method updates the row': [
    'date: set',
    'JSON: set',
    'billing: assign',
    'city: set',
  ].map((step) => ({ unflushed: [[step, 1]], method: [['zip: set', 1]] })),
  'combines the changes to a collection': [{ unflushed: [['tag 1: toggle', 1]], method: [['tag 3: toggle', 1]] }],
  "removes the request's entity from a refreshed collection": [
    { loads: [['graph', 1]], method: [['graph', 1]], later: [['tag 1: toggle', 1]] },
  ],
  'removes a returned entity from a refreshed collection': [
    { loads: [['graph', 1]], method: [['lines: first', 1]], changesResult: true },
  ],
  'refreshes a collection whose change the request has flushed': [
    {
      later: [
        ['lines: move', 1],
        ['tag 1: toggle', 1],
      ],
    },
    {
      method: [
        ['lines: move', 2],
        ['tag 1: toggle', 1],
      ],
    },
  ],
  'does not insert a deleted row again': [
    { loads: [['graph', 1]], method: [['graph', 1]], collects: true },
    { method: [['lines: delete', 1]] },
  ],
};

/** A program of `mikro-orm-hooks.child.mjs` with one hook. A step is a change and the index of a folder. */
const withHook = (event: string, read: string, ...steps: [string, number][]) => ({
  hooks: [[event, read]],
  populate: [],
  steps,
});

const HOOK_EXAMPLES = {
  'stores a new parent': withHook('afterCreate', 'its entity', ['folder: create with a new parent', 0]),
  'stores a new parent if the hook of another entity loads the child': withHook(
    'afterCreate',
    'all folders',
    ['folder: create with a new parent', 0],
    ['folder: create after its parent', 0],
  ),
  'stores a new parent in a column with a default': withHook('afterDelete', 'a count', [
    'folder: create with a new origin',
    0,
  ]),
  'stores two unique values': withHook('beforeUpdate', 'all folders', ['code: set', 0], ['code: set', 1]),
  'stores an update of an entity that a hook refreshes': withHook(
    'afterCreate',
    'a folder with refresh()',
    ['size: set', 1],
    ['files: create', 0],
  ),
  'stores a moved child whose old owner a hook loads': withHook(
    'afterCreate',
    'all folders with files',
    ['files: move', 0],
    ['parent: create', 0],
  ),
  'stores a new entity with a new tag': withHook('afterCreate', 'its collections', [
    'folder: create with a new tag',
    0,
  ]),
  'stores a new tag if a hook loads the other tags afterwards': withHook(
    'afterDelete',
    'all tags with folders',
    ['tags: create', 0],
    ['files: orphan', 0],
  ),
  'deletes an orphan that a hook reloads': withHook('beforeDelete', 'its entity with relations and refresh', [
    'files: orphan',
    0,
  ]),
  'deletes an orphan whose owner a hook loads': withHook(
    'afterUpdate',
    'its collections',
    ['size: set', 0],
    ['files: orphan', 0],
  ),
};

const bank = useBank('postgres');

describe.each(IS_FULL_RUN ? [6, 7] : [6])('like em.transactional() of MikroORM %i, a fenced transaction', (version) => {
  let differences: Record<string, string[]>;

  beforeAll(async () => {
    const program = version === 7 ? await installForChild('clients') : process.execPath;
    await bank.query('DELETE FROM nestjs_locked_fences');
    const options = { url: bank.adminUrl, version, seeds: SEEDS, count: 5, examples: EXAMPLES, build: BUILD };
    const { code, output } = await runNode(['--expose-gc', SCRIPT, JSON.stringify(options)], { program });
    if (code !== 0) throw new Error(output);
    differences = JSON.parse(output) as typeof differences;
  }, 600_000);

  it.each(Object.keys(EXAMPLES))('%s', (title) => {
    expect(differences[title]).toEqual([]);
  });

  it.each(SEEDS)('runs the programs of seed %i', (seed) => {
    expect(differences[seed]).toEqual([]);
  });
});

describe.each(IS_FULL_RUN ? [6, 7] : [6])('with MikroORM %i, parallel branches with joined methods', (version) => {
  it.each(SEEDS)(
    'store what their changes store one after the other, with seed %i',
    async (seed) => {
      const program = version === 7 ? await installForChild('clients') : process.execPath;
      await bank.query('DELETE FROM nestjs_locked_fences');
      const options = { url: bank.adminUrl, version, seeds: [seed], count: IS_FULL_RUN ? 100 : 25, build: BUILD };
      // pg deprecates the parallel queries of MikroORM 6.
      const { code, output } = await runNode(['--no-deprecation', BRANCHES_SCRIPT, JSON.stringify(options)], {
        program,
      });
      if (code !== 0) throw new Error(output);

      expect(JSON.parse(output)).toEqual({ [seed]: [] });
    },
    600_000,
  );
});

describe.each(IS_FULL_RUN ? [6, 7] : [6])('with MikroORM %i and hooks that read, a joined transaction', (version) => {
  let differences: Record<string, string[]>;

  beforeAll(async () => {
    const program = version === 7 ? await installForChild('clients') : process.execPath;
    await bank.query('DELETE FROM nestjs_locked_fences');
    const count = IS_FULL_RUN ? 50 : 20;
    const options = { url: bank.adminUrl, version, seeds: SEEDS, count, examples: HOOK_EXAMPLES, build: BUILD };
    const { code, output } = await runNode(['--no-deprecation', HOOKS_SCRIPT, JSON.stringify(options)], { program });
    if (code !== 0) throw new Error(output);
    differences = JSON.parse(output) as typeof differences;
  }, 600_000);

  it.each(Object.keys(HOOK_EXAMPLES))('%s', (title) => {
    expect(differences[title]).toEqual([]);
  });

  it.each(SEEDS)('stores what em.transactional() stores, with seed %i', (seed) => {
    expect(differences[seed]).toEqual([]);
  });
});
