import { blackhole, delayReply } from '../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../support/core/fixture.js';

// Timers that are due together fire without a microtask between them. If the acquire loop awaited its request, the
// waiter's timer would therefore run before the loop had seen the failure.
describe('a request that times out just before a wait ends, with both timers due together', () => {
  const REQUEST_TIMEOUT = {
    code: 'LOCK_BACKEND',
    message: expect.stringContaining('did not respond to the acquire request'),
  };

  async function fireTimersAround({ clock }: Fixture, at: number): Promise<void> {
    await clock.advance(at - 10 - clock.mono());
    clock.block(20);
    await clock.advance(10);
  }

  test('reports a backend error, not a timeout, although the backend has just replied about another key', async () => {
    const fixture = new Fixture();
    fixture.backend.next.acquire = [delayReply(1_800), blackhole];
    const other = watch(fixture.locker.acquire('other'));

    // With its grace period of 50 ms, this wait ends 5 ms after the request times out.
    const waiting = watch(fixture.locker.acquire('k', { wait: '1955ms' }));
    await fireTimersAround(fixture, 2_000);

    expect(other.state).toBe('done');
    expect(waiting.error).toMatchObject(REQUEST_TIMEOUT);
  });

  test('gives every waiter the error of the request', async () => {
    const fixture = new Fixture();
    fixture.backend.always.acquire = blackhole;

    const first = watch(fixture.locker.acquire('k'));
    const expiring = watch(fixture.locker.acquire('k', { wait: '1955ms' }));
    await fireTimersAround(fixture, 2_000);

    expect(first.error).toMatchObject(REQUEST_TIMEOUT);
    expect(expiring.error).toBe(first.error);
  });
});
