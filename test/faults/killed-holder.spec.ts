import { Contender } from '../support/processes/contender.js';
import { retryOnStall, TimingFailure } from '../support/timing/retry-on-stall.js';
import { boundOfRounds, rounds } from '../support/rounds.js';
import { withSchedulerDelay } from '../support/timing/scheduler-delay.js';
import { childPids, watchCpuWait } from '../support/timing/stall-monitor.js';
import { LEASING_STORES, type LeasingStore } from '../support/stages/contended.store.js';

const ROUNDS = rounds('killedHolders');
const WAIT_MS = 5_000;
const LEASE_MS = 600;
const HELD = { lease: LEASE_MS, wait: WAIT_MS };
/** The holder renews after a third of its lease and gives up shortly before the end, so it survives a shorter pause. */
const FATAL_PAUSE_MS = LEASE_MS / 2;
/** A waiter looks every third of its lease: one that only did that would come much too late. */
const AWAITED = { lease: 5_000, wait: WAIT_MS };

/** F01: the lease of a process that was killed is the next one's when it has ended, and not before. */
describe.each(['sqlite', 'redis', 'postgres', 'mariadb'] as const)('%s: kill -9 of the holder', (name) => {
  let store: LeasingStore;
  const started: Promise<Contender>[] = [];
  let servers: readonly number[];

  const start = (): Promise<Contender> => {
    const starting = Contender.start(store.url);
    started.push(starting);
    return starting;
  };

  beforeAll(async () => {
    store = await LEASING_STORES[name]();
    servers = childPids();
  }, 120_000);

  afterAll(async () => {
    for (const contender of started) await (await contender).kill();
    await store.stop();
  });

  /** Kills a holder, and returns how long after the end of its lease the waiter got the key, in ms. */
  async function killHolder(waiter: Contender, tokens: bigint[], resetStall: () => Promise<unknown>): Promise<number> {
    const holder = await start();
    await resetStall();
    const held = await holder.acquire('order', HELD);
    const deadlines = [await holder.heldUntil()];
    const waiting = waiter.acquire('order', AWAITED);
    await Promise.race([store.untilAwaited('order'), waiting]);
    deadlines.push(await holder.heldUntil());
    const cpuWaitMs = watchCpuWait([...servers, waiter.pid]);
    await holder.kill();
    const stored = await store.lease('order');
    const next = await waiting;
    const excusedMs = cpuWaitMs();
    await waiter.release();

    for (const deadline of deadlines) expect(BigInt(next.at)).toBeGreaterThan(deadline);
    for (const { token } of [held, next]) {
      expect(BigInt(token)).toBeGreaterThan(tokens.at(-1) ?? 0n);
      tokens.push(BigInt(token));
    }
    if (stored.token !== BigInt(held.token))
      throw new TimingFailure('The lease ended before the test could read it', { pauseMs: FATAL_PAUSE_MS });
    // A token is the backend's clock at the time of the grant, in µs.
    expect(Number(BigInt(next.token) / 1000n)).toBeGreaterThanOrEqual(stored.endsAt);
    return next.wallMs - stored.endsAt - excusedMs;
  }

  it(
    `passes to the waiter at the lease's end, never before, ${ROUNDS} times; tokens only grow`,
    async () => {
      const waiter = await start();
      // Opens the waiter's connections before the first short lease starts.
      await waiter.acquire('warm-up', AWAITED);
      await waiter.release();
      const lateMs: number[] = [];
      const tokens: bigint[] = [];
      const { delayMs } = await withSchedulerDelay(async () => {
        for (let round = 0; round < ROUNDS; round++)
          lateMs.push(await retryOnStall((resetStall) => killHolder(waiter, tokens, resetStall)));
      });
      expect(Math.max(...lateMs)).toBeLessThanOrEqual(25 + 3 * delayMs);
    },
    boundOfRounds(120_000),
  );
});
