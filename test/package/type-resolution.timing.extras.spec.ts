// Runs alone: the check compiles every entry point in four modes, and takes several times as long beside other specs.
import { pack, type Packed } from '../support/package/packed.js';
import { runNode } from '../support/processes/run-node.js';

describe('the packed tarball', () => {
  let packed: Packed;

  beforeAll(async () => {
    packed = await pack();
  }, 120_000);

  afterAll(() => packed.remove());

  it('has types that resolve in every module resolution mode, including those that ignore `exports`', async () => {
    const attw = 'tools/checks/node_modules/@arethetypeswrong/cli/dist/index.js';
    const { code, output } = await runNode([attw, packed.tarball, '--no-color']);
    expect({ code, output }).toEqual({ code: 0, output: expect.stringContaining('No problems found') });
  }, 60_000);
});
