import { runNode } from '../../support/processes/run-node.js';

describe('the memory backend in development', () => {
  const ACCEPTED = { plain: 'ran', singleProcess: 'ran', allowed: 'ran', fake: 'ran' };

  async function startIn(role: string): Promise<unknown> {
    const program = 'test/integration/backends/memory-cluster.child.mjs';
    const env = { ...process.env, NODE_ENV: 'development', NODE_NO_WARNINGS: '1' };
    const { code, output } = await runNode([program, role], { env });
    expect({ code, output }).toMatchObject({ code: 0 });
    return JSON.parse(output);
  }

  it("is refused in a cluster's workers, unless it is confirmed or fake", async () => {
    const refused = { ...ACCEPTED, plain: expect.stringMatching(/worker of a cluster.*singleProcess=true/) };
    expect(await startIn('cluster')).toEqual([refused, refused]);
  }, 60_000);

  it("is accepted in a child process, such as a test runner's worker", async () => {
    expect(await startIn('child')).toEqual([ACCEPTED]);
  }, 60_000);
});
