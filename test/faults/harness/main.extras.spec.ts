import { runNode } from '../../support/processes/run-node.js';

const runHarness = (...options: string[]): ReturnType<typeof runNode> =>
  runNode(['dist/harness/test/faults/harness/main.js', ...options]);

describe('npm run faults', () => {
  it.each([
    [
      'a fault that applies to no selected backend',
      ['--backend', 'sqlite', '--fault', 'reset'],
      'none of the selected faults applies',
    ],
    ['an unknown fault', ['--fault', 'rest'], "unknown fault 'rest'"],
  ])('exits with code 2 and an explanation for %s', async (_, options, message) => {
    const { code, output } = await runHarness(...options);
    expect({ code, output }).toEqual({ code: 2, output: expect.stringContaining(message) as string });
  });
});
