import { createTickFences, isTickCommitted } from '../../../lib/core/recipes/jobs/runs/tick-fence.js';
import { StaleTokenError } from '../../../lib/core/index.js';

describe('the tick fence of a job', () => {
  const getFenceName = (key: string): string => createTickFences(key, 0)[0].storeKey;

  test('has a unique name of at most 512 bytes, even for the longest keys', () => {
    const long = ['é'.repeat(256), `${'é'.repeat(255)}ab`, 'x'.repeat(507)].map(getFenceName);
    expect(long.every((name) => Buffer.byteLength(name) <= 512)).toBe(true);
    expect(new Set(long).size).toBe(3);
    expect(getFenceName('x'.repeat(506))).toBe(`${'x'.repeat(506)}#ticks`);
    expect(getFenceName('settle')).toBe('settle#ticks');
  });

  test('isTickCommitted() recognises a StaleTokenError from a tick fence by its name', () => {
    for (const key of [getFenceName('settle'), getFenceName('x'.repeat(512))])
      expect(isTickCommitted(new StaleTokenError({ key }))).toBe(true);
    expect(isTickCommitted(new StaleTokenError({ key: 'settle' }))).toBe(false);
  });
});
