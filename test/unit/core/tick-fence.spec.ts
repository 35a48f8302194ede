import { createTickFences, isTickCommitted } from '../../../lib/core/recipes/once/tick-fence.js';
import { StaleTokenError } from '../../../lib/core/index.js';

describe('the fence of a job', () => {
  const nameOf = (key: string): string => createTickFences(key, 0)[0].storeKey;

  test('has a name that fits into the table, however long the key is', () => {
    const long = ['é'.repeat(256), `${'é'.repeat(255)}ab`, 'x'.repeat(507)].map(nameOf);
    expect(long.every((name) => Buffer.byteLength(name) <= 512)).toBe(true);
    expect(new Set(long).size).toBe(3);
    expect(nameOf('x'.repeat(506))).toBe(`${'x'.repeat(506)}#ticks`);
    expect(nameOf('settle')).toBe('settle#ticks');
  });

  test('is known by its name when it refuses a tick', () => {
    for (const key of [nameOf('settle'), nameOf('x'.repeat(512))])
      expect(isTickCommitted(new StaleTokenError({ key }))).toBe(true);
    expect(isTickCommitted(new StaleTokenError({ key: 'settle' }))).toBe(false);
  });
});
