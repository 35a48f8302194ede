import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';

const CHILD = 'test/integration/fencing/clients/typeorm/renamed-internals.child.mjs';
const bank = useBank('postgres');

/** Returns the warnings about missing members, and the refusals. */
async function withdrawTwice(...renamed: string[]): Promise<string[]> {
  const { code, output } = await runNode(['--no-warnings', CHILD, bank.url, ...renamed]);
  expect({ code, output }).toMatchObject({ code: 0 });
  expect(await bank.balances()).toEqual([99, renamed.length > 0 ? 100 : 99, 100]);
  return output.split('\n').filter((line) => /^(?:fencing-missing-internal|refused)/.test(line));
}

describe('the internals of TypeORM', () => {
  it('cause no warning with the installed version', async () => {
    expect(await withdrawTwice()).toEqual([]);
  });

  it.each([
    'broadcaster',
    'isReleased',
    'isTransactionActive',
    'queryRunner',
    'queryResultCache',
    'storeInCache',
    'disconnect',
  ])('cause a refusal if `%s` is renamed, or one warning if that is allowed', async (member) => {
    expect(await withdrawTwice(member)).toEqual([
      expect.stringMatching(`This version of TypeORM has no \`[\\w.]*${member}.* unsafe`),
      expect.stringMatching(/^refused: .*fencing-missing-internal/),
    ]);
  });
});
