import { runNode } from '../support/processes/run-node.js';

describe('two copies of this package in one process', () => {
  let lines: string[];

  beforeAll(async () => {
    const { code, output } = await runNode(['test/package/two-copies.mjs']);
    expect({ code, output }).toEqual({ code: 0, output: expect.any(String) });
    lines = output.split('\n');
  }, 120_000);

  it.each(['boot', 'call'])('are told of by name: %s', (where) => {
    const line = lines.find((one) => one.startsWith(`${where}: `));
    expect(line).toContain('of another copy of nestjs-locked');
    expect(line).not.toContain('mock');
  });
});
