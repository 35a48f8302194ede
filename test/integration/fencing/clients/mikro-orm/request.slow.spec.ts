import { installForChild, useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';

/** The name of a scenario in the child script, the test's title, and the expected observations. */
type Case = readonly [name: string, title: string, expected: unknown];

const COMMON: readonly Case[] = [
  ['fresh', 'refreshes an entity that the request has loaded', { loaded: 70, isSame: true, stored: [5, 100] }],
  ['changed', 'flushes later changes to a returned entity', { stored: [1, 2, 3, 4], second: 4 }],
  ['pending', 'keeps an unflushed change, unless the method has overwritten it', [{ balance: 70, note: 'seen' }]],
  [
    'relations',
    'merges collections, references, and new and deleted entities',
    { payments: [2], reference: 100, isDeleted: true, rows: [{ id: 2 }], stored: [1, 100] },
  ],
  [
    'rolledBack',
    'merges nothing if COMMIT is not reached',
    { error: 'declined', seen: [100, 100], stored: [100, 100] },
  ],
  [
    'kinds',
    'merges embeddables, JSON, dates and a replaced one-to-one relation',
    { seen: [2, ['b'], 0, 2], stored: [{ version: 3, limits_daily: 3, card_id: 2 }], cards: [{ id: 2 }], json: ['b'] },
  ],
  ['serialized', 'serializes the relations that the method has populated', [{ id: 1, wallet: 1 }]],
  ['deletedLater', 'does not insert a returned entity again after a later call has deleted it', [100]],
  ['longLived', 'refreshes the registered manager, but adds no entities to it', { loaded: 0, size: 1 }],
  [
    'referenced',
    'makes no later flush write an entity that the method has only referenced',
    { balance: 100, stored: { balance: 5, version: 1 } },
  ],
  [
    'persistedAgain',
    'writes a returned entity in the next transaction that persists it, and only there',
    { committed: { balance: 40, version: 3 }, flushed: { balance: 40, version: 3 }, loaded: 40 },
  ],
  [
    'refreshed',
    'does not write back what refresh() has read into a returned entity',
    { returned: 60, stored: { balance: 5, version: 2 } },
  ],
  [
    'replaced',
    'flushes changes to a returned entity after transactional(), refresh() and merge()',
    { stored: [69, 68, 67], seen: [37, 1], last: { balance: 37, version: 6 } },
  ],
  ['concurrent', 'merges the concurrent calls of one request', { loaded: 10, stored: { balance: 10, version: 4 } }],
];
const FILTERED: Case = [
  'filtered',
  "applies the request's filters",
  { stored: [0, 1, 2].map((balance) => [balance, 100]), warnings: [] },
];
const HIDDEN: Case = [
  'hidden',
  "warns if it cannot find the request's manager",
  [expect.stringMatching(/^Service .*unsafe.*filters/)],
];
const LAZY: Case = ['lazy', "applies the request's filters in a module that is loaded lazily", [0, 100]];
const OUTSIDE: Case = [
  'outside',
  'warns about a query on the injected manager',
  { before: [], after: [expect.stringMatching(/useContext: false.*unsafe/)], stored: [1, 2] },
];

const SETUPS: readonly (readonly [string, readonly Case[]])[] = [
  ['RequestContext', [...COMMON, FILTERED]],
  ['Scope.REQUEST', [...COMMON, FILTERED, HIDDEN, LAZY]],
  ['useContext: false', [FILTERED, OUTSIDE]],
];

const bank = useBank('postgres', {
  wallets: `CREATE TABLE wallets (id int PRIMARY KEY, balance int NOT NULL, note text, version int NOT NULL,
    limits_daily int, tags jsonb, seen_at timestamptz, card_id int)`,
  cards: 'CREATE TABLE cards (id int PRIMARY KEY)',
  payments: 'CREATE TABLE payments (id int PRIMARY KEY, wallet_id int NOT NULL)',
});

describe.each(IS_FULL_RUN ? [6, 7] : [6])('a fenced transaction of MikroORM %i', (version) => {
  describe.each(SETUPS)('with %s', (setup, cases) => {
    let results: Record<string, unknown>;

    beforeAll(async () => {
      const folder = version === 7 ? 'clients' : '';
      const program = folder ? await installForChild(folder) : process.execPath;
      const script = 'test/integration/fencing/clients/mikro-orm/request.child.mjs';
      const names = cases.map(([name]) => name);
      const { code, output } = await runNode([script, bank.url, folder, setup, ...names], { program });
      if (code !== 0) throw new Error(output);
      results = JSON.parse(output) as typeof results;
    }, 600_000);

    it.each(cases.map(([name, title, expected]) => [title, name, expected]))('%s', (_, name, expected) => {
      expect(results[name]).toEqual(expected);
    });
  });
});
