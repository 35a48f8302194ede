import { Contender } from '../support/processes/contender.js';
import { now, periodSince } from '../support/timing/period.js';
import { retryOnStall, TimingFailure } from '../support/timing/retry-on-stall.js';
import { timeoutForRounds, rounds } from '../support/rounds.js';
import { withSchedulerDelay } from '../support/timing/scheduler-delay.js';
import { childPids, watchCpuWait } from '../support/timing/stall-monitor.js';
import { LEASE_BASED_BACKENDS, type LeaseBasedBackend } from '../support/fixtures/contended-backends.js';

const ROUNDS = rounds('killedHolders');
const WAIT_MS = 5_000;
const LEASE_MS = 600;
const HOLDER_OPTIONS = { lease: LEASE_MS, wait: WAIT_MS };
/** The holder renews after a third of its lease and gives up shortly before the end, so it survives a shorter pause. */
const FATAL_PAUSE_MS = LEASE_MS / 2;
/**
 * A waiter polls at intervals of a third of its own lease. With this lease, a waiter that relied on polling alone would
 * fail the test.
 */
const WAITER_OPTIONS = { lease: 5_000, wait: WAIT_MS };

/** F01: the lock of a killed process passes to the next waiter when the lease expires, and not before. */
describe.each(['sqlite', 'redis', 'postgres', 'mariadb'] as const)('%s: kill -9 of the holder', (name) => {
  let backend: LeaseBasedBackend;
  const started: Promise<Contender>[] = [];
  let serverPids: readonly number[];

  const startContender = (): Promise<Contender> => {
    const starting = Contender.start(backend.url);
    started.push(starting);
    return starting;
  };

  beforeAll(async () => {
    backend = await LEASE_BASED_BACKENDS[name]();
    serverPids = childPids();
  }, 120_000);

  afterAll(async () => {
    for (const contender of started) await (await contender).kill();
    await backend.stop();
  });

  /** Kills a holder, and returns how long after the end of its lease the waiter got the key, in ms. */
  async function killHolder(waiter: Contender, tokens: bigint[]): Promise<number> {
    const holder = await startContender();
    const startedAt = now();
    const held = await holder.acquire('order', HOLDER_OPTIONS);
    const deadlines = [await holder.heldUntil()];
    const waiting = waiter.acquire('order', WAITER_OPTIONS);
    await Promise.race([backend.untilHasWaiter('order'), waiting]);
    deadlines.push(await holder.heldUntil());
    const cpuWaitMs = watchCpuWait([...serverPids, waiter.pid]);
    await holder.kill();
    const stored = await backend.lease('order');
    const untilRead = periodSince(startedAt);
    const next = await waiting;
    const cpuDelayMs = cpuWaitMs();
    await waiter.release();

    for (const deadline of deadlines) expect(BigInt(next.at)).toBeGreaterThan(deadline);
    for (const { token } of [held, next]) {
      expect(BigInt(token)).toBeGreaterThan(tokens.at(-1) ?? 0n);
      tokens.push(BigInt(token));
    }
    if (stored.token !== BigInt(held.token))
      throw new TimingFailure('The lease ended before the test could read it', {
        pauseMs: FATAL_PAUSE_MS,
        during: [untilRead],
      });
    // A token is the backend's clock at the time of the grant, in µs.
    expect(Number(BigInt(next.token) / 1000n)).toBeGreaterThanOrEqual(stored.endsAt);
    return next.wallMs - stored.endsAt - cpuDelayMs;
  }

  it(
    `grants the lock to the waiter when the lease expires, never before, with increasing tokens (${ROUNDS} rounds)`,
    async () => {
      const waiter = await startContender();
      // Opens the waiter's connections before the first short lease starts.
      await waiter.acquire('warm-up', WAITER_OPTIONS);
      await waiter.release();
      const tokens: bigint[] = [];
      for (let round = 0; round < ROUNDS; round++) {
        const { result: lateMs, delayMs } = await withSchedulerDelay(() =>
          retryOnStall(() => killHolder(waiter, tokens)),
        );
        expect(lateMs).toBeLessThanOrEqual(25 + 3 * delayMs);
      }
    },
    timeoutForRounds(120_000),
  );
});
