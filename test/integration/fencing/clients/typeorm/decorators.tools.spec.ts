import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';

const bank = useBank('postgres');

/** typeorm-transactional announces that its version 1 drops cls-hooked, and waits for hooks. */
const DISABLED_WARNINGS = ['DEP001', 'DEP004'].map((code) => `--disable-warning=TYPEORM_TRANSACTIONAL_${code}`);
const runChild = (library: string, ...modes: string[]) =>
  runNode([
    ...DISABLED_WARNINGS,
    'test/integration/fencing/clients/typeorm/decorators.child.mjs',
    library,
    bank.url,
    ...modes,
  ]);

it.each([
  ['typeorm-transactional', 'CLS_HOOKED'],
  ['typeorm-transactional', 'ASYNC_LOCAL_STORAGE'],
  ['nestjs-cls', 'joined'],
])('joinRepositories turns the transactions of %s (%s) into savepoints, without a warning', async (library, mode) => {
  expect(await runChild(library, mode)).toEqual({ code: 0, output: 'committed,declined,committed\n' });
  expect(await bank.balances()).toEqual([113, 100, 113]);
});

it.each([
  ['typeorm-transactional', 'ASYNC_LOCAL_STORAGE'],
  ['nestjs-cls', 'joined'],
])(
  '@Transactional() of %s below @Locked allows parallel inner calls, and runs no hook after an error',
  async (library, mode) => {
    expect(await runChild(library, mode, 'below')).toEqual({ code: 0, output: 'declined\nhook 1\nhook 1\n' });
    expect(await bank.balances()).toEqual([103, 100, 100]);
  },
);

it("warns about TypeORM's adapter for nestjs-cls without joinRepositories", async () => {
  const output = expect.stringMatching(/Bank\.change.*neither fenced nor rolled back.*joinRepositories/);
  expect(await runChild('nestjs-cls', 'unjoined')).toEqual({ code: 0, output });
});
