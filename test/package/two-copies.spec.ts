import { resolve } from 'node:path';
import { runNode } from '../support/processes/run-node.js';

describe('two copies of this package in one process', () => {
  let lines: string[];

  beforeAll(async () => {
    const { code, output } = await runNode(['test/package/two-copies.mjs']);
    expect({ code, output }).toEqual({ code: 0, output: expect.any(String) });
    lines = output.split('\n');
  }, 120_000);

  it('cause one warning with the paths of both', () => {
    const warnings = lines.filter((line) => line.includes('[NESTJS_LOCKED_COPIES]'));
    expect(warnings).toEqual([expect.stringContaining('detached()')]);
    for (const build of ['dist/lib', 'dist/commonjs']) expect(warnings[0]).toContain(JSON.stringify(resolve(build)));
  });

  it.each([
    ['boot', 'Already imported? Check for another copy of nestjs-locked'],
    ['call', 'replaced by the LockService of another copy of nestjs-locked'],
  ])('are mentioned in the error at %s time', (phase, hint) => {
    const line = lines.find((text) => text.startsWith(`${phase}: `));
    expect(line).toContain(hint);
    expect(line).not.toContain('mock');
  });
});
