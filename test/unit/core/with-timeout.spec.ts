import { withTimeout } from '../../../lib/core/time/watchdog.js';

const never = new Promise<never>(() => undefined);
const countTimers = (): number => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;

describe('withTimeout', () => {
  const error = new Error('failed');
  const fail = (): never => {
    throw error;
  };

  it('settles like an operation that ends in time', async () => {
    await expect(withTimeout(Promise.resolve(7), 60_000)).resolves.toBe(7);
    await expect(withTimeout(Promise.reject(error), 60_000)).rejects.toBe(error);
  });

  it('settles like onTimeout if the operation does not end in time', async () => {
    await expect(withTimeout(never, 1)).resolves.toBeUndefined();
    await expect(withTimeout(never, 1, { onTimeout: () => 'late' })).resolves.toBe('late');
    await expect(withTimeout(never, 1, { onTimeout: fail })).rejects.toBe(error);
  });

  // A negative delay causes a warning, which fails this spec.
  it('times out without a warning if its deadline has passed', async () => {
    await expect(withTimeout(never, -5, { onTimeout: () => 'late' })).resolves.toBe('late');
  });

  it('prefers a result that is ready in the same iteration of the event loop as the timeout', async () => {
    const reply = new Promise((resolve) => setTimeout(() => setImmediate(resolve, 'reply'), 1));
    const result = withTimeout(reply, 1, { onTimeout: fail });

    await expect(result).resolves.toBe('reply');
  });

  it.each([
    [false, 0],
    [true, 1],
  ])('with keepAlive %s, has %i timers that keep the process alive, and none afterwards', async (keepAlive, timers) => {
    const before = countTimers();

    const result = withTimeout(Promise.resolve(), 60_000, { keepAlive });
    expect(countTimers() - before).toBe(timers);
    await result;
    expect(countTimers()).toBe(before);
  });
});
