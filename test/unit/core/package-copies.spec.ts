import { jest } from '@jest/globals';
import { captureWarnings } from '../../support/capture-warnings.js';

describe('the check for several copies of this package', () => {
  const warnings = captureWarnings();

  it('does not count the same files twice after a reset of the module registry', async () => {
    const first = await import('../../../lib/core/index.js');
    jest.resetModules();
    const second = await import('../../../lib/core/index.js');
    expect([first.Locker === second.Locker, warnings]).toEqual([false, []]);
  });
});
