import { checkOutput } from '../../../scripts/apps/output.ts';
import { withProcess } from '../../../scripts/apps/requests.ts';

function request(path: string): Promise<unknown> {
  return withProcess('test/integration/scripts/apps-output.child.mjs', '.', async (port: number) => {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`);
    return await response.text();
  });
}

describe('npm run apps', () => {
  it.each(['process-warning', 'logged-warning', 'logged-error'])('fails after a %s of this package', async (path) => {
    await expect(request(path)).rejects.toThrow(/^Unexpected warnings:\n.*The message\.$/);
  });

  it('accepts ordinary log lines, and the warnings of other packages', async () => {
    expect(await request('harmless')).toBe('done');
  });

  it("fails after an imitation of Jest's report of an open handle", () => {
    const report = 'Jest has detected the following 1 open handle potentially keeping Jest from exiting:';
    expect(() => checkOutput(report)).toThrow('Jest reported an open handle');
  });
});
