import { installForChild, useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';

/** The test's title, the name of a scenario in the child script, and the expected observations. */
type Case = readonly [title: string, name: string, expected: unknown];

const SCRIPT = 'test/integration/fencing/clients/mikro-orm/manager.child.mjs';
const COMMON: readonly Case[] = [
  ['is not kept alive by a later fork', 'laterFork', { isAlive: false, accounts: 1 }],
  ["does not scan the request's other entities", 'unrelated', 0],
  [
    'warns once about each missing internal member',
    'renamed',
    [
      expect.stringMatching(/`__originalEntityData`.*unsafe/),
      expect.stringMatching(/`is(Completed|Committed)`.*unsafe/),
    ],
  ],
];
const POLLER: Case = ["does not keep a poller's earlier transactions", 'poller', { managers: 0, entities: 0 }];
/** MikroORM 7 links each `TransactionContext` to the previous one. Once this case fails, run `POLLER` on it too. */
const OWN_POLLER: Case = [
  "needs the manual's advice on pollers, as em.transactional() does",
  'ownPoller',
  { managers: 10, entities: 10 },
];
const ABORTED: Case = [
  "ends and restores its session after the manager's signal is aborted",
  'aborted',
  {
    outcomes: [
      ['fulfilled', 'fulfilled'],
      ['rejected', 'fulfilled'],
    ],
    rows: [{ balance: 121 }],
  },
];

const bank = useBank('mariadb');

describe.each(IS_FULL_RUN ? [6, 7] : [6])('a fenced transaction of MikroORM %i', (version) => {
  const cases = version === 7 ? [OWN_POLLER, ABORTED, ...COMMON] : [POLLER, ...COMMON];
  let results: Record<string, unknown>;

  beforeAll(async () => {
    const program = version === 7 ? await installForChild('clients') : process.execPath;
    const args = [version === 7 ? 'MikroORM 7' : 'MikroORM', bank.url, ...cases.map(([, name]) => name)];
    const { code, output } = await runNode(['--expose-gc', SCRIPT, ...args], { program });
    if (code !== 0) throw new Error(output);
    results = JSON.parse(output) as typeof results;
  }, 600_000);

  it.each(cases)('%s', (_, name, expected) => {
    expect(results[name]).toEqual(expected);
  });
});
