import { Locker } from '../../../lib/core/index.js';
import { delayReply, type Fault, fails, FaultyBackend, never, pause } from '../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../support/core/fixture.js';
import { QueueingBackend } from '../../support/core/queueing-backend.js';

const FALLBACKS = { onBusy: () => 'busy', onUnavailable: () => 'unavailable' };

describe.each([
  ['polling', FaultyBackend],
  ['queueing', QueueingBackend],
])('the end of a wait after an earlier release, on a %s backend', (_, Backend) => {
  let clock: Fixture['clock'];
  let backend: FaultyBackend;
  let locker: Locker;
  beforeEach(() => {
    const fixture = new Fixture();
    clock = fixture.clock;
    backend = new Backend(clock, fixture.real);
    locker = new Locker(backend, { clock });
  });

  async function call(wait: number): Promise<unknown> {
    const seen = watch(locker.using('k', { wait, ...FALLBACKS }, () => 'ran'));
    while (seen.state === 'pending') await clock.advance(10);
    return seen.value ?? seen.error;
  }

  describe.each([
    ['release', []],
    ['retried release', [fails(new Error('Connection reset.'))]],
  ])('if only the end of its session settles the %s', (_attempt, failures) => {
    it.each([
      ['k', 100, 5_000],
      ['k', 900, 1_000],
      ['other', 100, 5_000],
      ['other', 900, 1_000],
    ])('is an outage (key %s, after %d ms, wait %d ms)', async (key, endsAfterMs, wait) => {
      const lease = await locker.acquire(key);
      const sessionEnd = pause(clock, endsAfterMs);
      const reportsLoss: Fault = async () => {
        await sessionEnd;
        backend.hasSessionEnded = true;
        return false as never;
      };
      backend.next.release = [...failures, reportsLoss];
      backend.acquire = never;
      watch(lease.release());
      expect(await call(wait)).toBe('unavailable');
      expect(backend.hasSessionEnded).toBe(true);
    });
  });

  it('is an outage for a short wait just after the end of a session has settled a release', async () => {
    const lease = await locker.acquire('other');
    backend.next.release = [() => pause(clock, 900).then(() => false as never)];
    backend.hasSessionEnded = true;
    backend.acquire = never;
    const released = watch(lease.release());
    await clock.advance(950);
    expect(released.value).toMatchObject({ released: false });
    expect(await call(100)).toBe('unavailable');
  });

  it('is an outage if the release of its key is the last request with a reply', async () => {
    const lease = await locker.acquire('k');
    backend.next.release = [delayReply(100)];
    backend.acquire = never;
    const released = watch(lease.release());
    expect(await call(2_000)).toBe('unavailable');
    expect(released.value).toEqual({ released: true });
  });

  it.each(['onContended', 'onQueued'] as const)(
    'is a timeout if the backend has called %s for its request',
    async (event) => {
      const lease = await locker.acquire('k');
      backend.next.release = [delayReply(100)];
      backend.acquire = (request) =>
        pause(clock, 10)
          .then(() => request[event]?.())
          .then(never);
      watch(lease.release());
      expect(await call(2_000)).toBe('busy');
    },
  );

  it.each([
    [1, 400, 600],
    [150, 10, 1_000],
  ])('is a timeout behind %d releases that the server refuses, %d ms each', async (count, replyMs, wait) => {
    const leases = await Promise.all(Array.from({ length: count }, (_key, i) => locker.acquire(`other:${i}`)));
    let connection = Promise.resolve();
    const takeTurn = () => (connection = connection.then(() => pause(clock, replyMs)));
    backend.always.acquire = (apply) => takeTurn().then(apply);
    backend.always.release = () => takeTurn().then(() => false as never);
    for (const lease of leases) watch(lease.release());
    await clock.advance(1);
    expect(await call(wait)).toBe('busy');
  });
});
