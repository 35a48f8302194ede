import { runFixture } from './run-fixture.js';

describe('the output guard', () => {
  it('fails a spec whose tests pass but print, and lists the output', async () => {
    const { code, output } = await runFixture('output-guard/noisy');
    expect(code).toBe(1);
    expect(output).toMatch(/^Tests: +1 passed, 1 total/m);
    const [, listed] = output.split('The spec printed unexpected output.');
    for (const text of [
      'while loading',
      'SOME_CODE a process warning',
      'WARN [context] a logged warning',
      'ERROR [context] a logged error',
      'a console message',
      'MaxListenersExceededWarning',
      'after the tests',
    ]) {
      expect(listed).toContain(text);
    }
  }, 120_000);

  it('passes a spec that allows its output, and hides that output', async () => {
    const { code, output } = await runFixture('output-guard/allowed');
    expect({ code, output }).toEqual({
      code: 0,
      output: expect.not.stringMatching(/allowed (warning|log|message|text)/),
    });
  }, 120_000);
});
