import { useBank } from '../../support/fencing/bank.fixture.js';
import { runNode } from '../../support/processes/run-node.js';

const bank = useBank('postgres');

async function run(scenario: string) {
  const { code, output } = await runNode(['test/integration/fencing/unawaited-refusals.child.mjs', scenario, bank.url]);
  expect(await bank.balances()).toEqual([100, 100, 100]);
  const lines = output.split('\n').filter((line) => /^(?:call|task|warning): |^The process lives/.test(line));
  return { code, lines: lines.sort(), output };
}

describe('a task that nobody awaits does not end the process', () => {
  it.each([
    ['a running write', 'resolved', 'fencing-unawaited-write'],
    ['a running save()', 'resolved', 'fencing-unawaited-write'],
    ['a later write', 'rejected', 'fencing-call-failed'],
    ['a later write on the transaction', 'rejected', 'fencing-call-failed'],
    ['a later write whose error the client wraps', 'rejected', 'fencing-call-failed'],
  ])('with %s, which is %s with a warning', async (scenario, outcome, id) => {
    const lines = ['The process lives', 'call: unauthorized', `task: ${outcome}`, `warning: ${id}`];
    expect(await run(scenario)).toMatchObject({ code: 0, lines });
  });

  it('with a refusal that also fails the call', async () => {
    const lines = ['The process lives', 'call: LOCK_USAGE', 'warning: fencing-call-failed'];
    expect(await run('a refusal that also fails the call')).toMatchObject({ code: 0, lines });
  });

  it('with a lock in an unfenced transaction, which only sets the exit code', async () => {
    const lines = ['The process lives', 'warning: fencing-call-failed'];
    expect(await run('a lock in an unfenced transaction')).toMatchObject({ code: 1, lines });
  });
});

it.each([
  ['its own refusal', 'taken after BEGIN'],
  ['a refusal that it has caught', 'taken after BEGIN'],
  ['an error that wraps a refusal', 'Error: wrapped'],
  ['an awaited lock in an unfenced transaction', 'acquires its lock inside a transaction'],
  ['another error of a task', 'Error: another failure'],
])('a script exits with 1 after %s', async (scenario, message) => {
  const { code, lines, output } = await run(scenario);
  expect([code, output]).toEqual([1, expect.stringContaining(message)]);
  expect(lines).not.toContain('The process lives');
});
