// What `emitAsync()` does to a whole process. Its other specs are in waiting-publishers.spec.ts.
import { runNode } from '../../support/processes/run-node.js';

const run = (scenario: string) =>
  runNode(['--expose-gc', 'test/integration/nest/waiting-publishers.child.mjs', scenario]);

it('warns about the timeout of a method that nobody awaits, and lets the process live until it exits with 1', async () => {
  const output = expect.stringMatching(/Nobody has handled the error of Listener\.onSold[^]*The process lives/);
  expect(await run('unhandled')).toEqual({ code: 1, output });
}, 60_000);

it('frees the payload of an event whose listener has started a timer', async () => {
  expect(await run('payload')).toEqual({ code: 0, output: expect.stringContaining('The payload is freed') });
}, 60_000);
