import { runNode } from '../../support/processes/run-node.js';

const laboratory = (...options: string[]): ReturnType<typeof runNode> =>
  runNode(['dist/test/faults/harness/main.js', ...options]);

describe('npm run faults', () => {
  it.each([
    ['a fault that no chosen store can suffer', ['--backend', 'sqlite', '--fault', 'reset'], 'no store of these'],
    ['a fault that there is not', ['--fault', 'rest'], 'no fault called rest'],
  ])('ends with 2 and says why: %s', async (_, options, why) => {
    const { code, output } = await laboratory(...options);
    expect({ code, output }).toEqual({ code: 2, output: expect.stringContaining(why) as string });
  });
});
