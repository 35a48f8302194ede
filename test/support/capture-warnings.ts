import { jest } from '@jest/globals';

/** Collects the process warnings of each test as `<code> <message>`, instead of printing them. */
export function captureWarnings(): readonly string[] {
  const warnings: string[] = [];
  let spy: { mockRestore(): void };
  beforeEach(() => {
    warnings.length = 0;
    spy = jest.spyOn(process, 'emitWarning').mockImplementation((warning, options) => {
      const { code } = (typeof warning === 'string' ? Object(options) : warning) as { code?: string };
      warnings.push(`${String(code)} ${typeof warning === 'string' ? warning : warning.message}`);
    });
  });
  afterEach(() => spy.mockRestore());
  return warnings;
}
