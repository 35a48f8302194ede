/* What the simulated applications do, and what they may expect of each result. */
import {
  currentTick,
  every,
  isLockError,
  type Lease,
  type LockError,
  type LockTimeoutError,
  type UsingOptions,
} from '../../../lib/core/index.js';
import type { Checker, Claim } from './checker.js';
import type { Fleet, Process } from './fleet.js';

export const KEYS = ['a', 'b', 'c'];
export const LEADER_KEY = 'leader';
const JOB_KEY = 'job';
const TICK_MS = 5_000;
const WISHES: readonly Pick<UsingOptions, 'mode' | 'permits'>[] = [
  {},
  {},
  { mode: 'shared' },
  { permits: 2 },
  { permits: 2 },
  { permits: 3 },
];

export class Workload {
  /** Whether the processes start new calls, and whether those may fail because of a fault. */
  phase: 'healthy' | 'faulty' | 'ended' = 'healthy';
  /** The processes of the calls that have not settled. */
  readonly unsettled: Process[] = [];
  /** The tasks and ticks whose completion has been confirmed to the process that ran them. */
  readonly #done = new Set<string>();

  constructor(
    private readonly fleet: Fleet,
    private readonly checker: Checker,
  ) {}

  start(process: Process): void {
    for (let caller = 0; caller < 2; caller++) this.#repeat(process, 1_500, () => this.#call(process));
    this.#repeat(process, 8_000, () => this.#runOnce(process));
    this.#repeat(process, 2 * TICK_MS, () => this.#ringJob(process));
    this.#repeat(process, 30_000, () => this.#revoke(process));
    process.spawn((locks) =>
      locks.lead(LEADER_KEY, async (lease) => {
        const claim = this.checker.begin(process, lease);
        this.checker.count(process, 'led');
        await new Promise((resolve) => lease.signal.addEventListener('abort', resolve));
        await this.fleet.sleep(this.fleet.between(0, 500));
        this.#end(claim);
      }),
    );
  }

  #repeat(process: Process, maxPauseMs: number, action: () => Promise<void>): void {
    process.spawn(async () => {
      for (;;) {
        await this.fleet.sleep(this.fleet.between(0, maxPauseMs));
        if (this.phase === 'ended') return;
        this.unsettled.push(process);
        await action().catch((error: unknown) => this.#onError(process, error));
        this.unsettled.splice(this.unsettled.indexOf(process), 1);
      }
    });
  }

  #onError(process: Process, error: unknown): void {
    if (!isLockError(error)) throw error;
    const possible = ['LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_LOST', ...(this.phase === 'healthy' ? [] : ['LOCK_BACKEND'])];
    if (!possible.includes(error.code)) throw error;
    this.checker.count(process, error.code);
  }

  async #call(process: Process): Promise<void> {
    const { fleet, checker } = this;
    const wish = fleet.pick(WISHES);
    const first = fleet.pick(KEYS);
    const keys =
      fleet.random() < 0.2 && !wish.permits ? [first, fleet.pick(KEYS.filter((key) => key !== first))] : [first];
    const wait = fleet.pick([0, 2_000, 15_000]);
    const calledAt = fleet.now;
    let claims: Claim[] = [];
    let endedAt: number | undefined;
    const isRevoked = (): boolean => claims.some(({ lease }) => getLostReason(lease) === 'forced');
    const wasValidAt = (time: number): boolean => claims.every(({ validUntil }) => time <= validUntil);
    try {
      await process.locks.using(keys, { ...wish, wait }, async ({ leases }) => {
        claims = leases.map((lease) => checker.begin(process, lease, wish.permits));
        await this.#work(claims);
        endedAt = fleet.now;
      });
      checker.count(process, keys.length > 1 ? 'locked two keys' : 'locked a key');
      checker.expect(endedAt !== undefined && wasValidAt(endedAt), 'a call succeeded although its lease had expired');
    } catch (error) {
      // The first of two keys can be lost before the callback starts.
      if ((error as LockError).code === 'LOCK_LOST')
        checker.expect(
          claims.length === 0 || isRevoked() || !wasValidAt(fleet.now),
          'a call reported the loss of a valid lease',
        );
      else if (wait > 0 && process.stoppedUntil < calledAt && this.phase === 'healthy') {
        const { waitedMs } = error as LockTimeoutError;
        // A call with two keys releases the first before it throws, and that release can lose several races.
        const releasedAt = keys.length > 1 ? fleet.findLastSwap(process, `lock:${keys.toSorted()[0]}`) : 0;
        const delayMs = fleet.now - Math.max(calledAt + wait, releasedAt);
        const isPunctual = Math.abs(waitedMs - wait) < 300 && Math.abs(delayMs) < 300;
        checker.expect(isPunctual, 'a call did not time out after its `wait`');
      }
      throw error;
    }
  }

  async #runOnce(process: Process): Promise<void> {
    const key = `task:${Math.floor(this.fleet.now / 10_000)}`;
    if (await process.locks.once(key, (lease) => this.#runTask(process, lease, key))) this.#done.add(key);
  }

  async #ringJob(process: Process): Promise<void> {
    const completed: string[] = [];
    await process.locks.job(JOB_KEY, every(TICK_MS)).ring(async (lease) => {
      const name = `tick:${Number(currentTick())}`;
      await this.#runTask(process, lease, name);
      if (lease.remainingMs > 0) completed.push(name);
    });
    for (const name of completed) this.#done.add(name);
  }

  async #runTask(process: Process, lease: Lease, name: string): Promise<true> {
    this.checker.expect(!this.#done.has(name), 'a completed task or tick ran again');
    this.checker.count(process, lease.key === JOB_KEY ? 'ran a tick' : 'ran a task');
    await this.#work([this.checker.begin(process, lease)]);
    return true;
  }

  async #revoke(process: Process): Promise<void> {
    const key = this.fleet.pick([...KEYS, LEADER_KEY, JOB_KEY]);
    const [holder] = (await process.locks.inspect(key)).holders;
    if (!holder) return;
    const { outcome } = await process.locks.revoke(key, { id: holder.id, reason: 'simulated' });
    this.checker.count(process, `revoke: ${outcome}`);
    const isUnaware = ({ lease, process: { name } }: Claim): boolean =>
      name === holder.instance && String(lease.token) === holder.token && !lease.signal.aborted;
    // Readers and permits can have the same token as a later grant.
    if (outcome === 'revoked' && holder.mode === 'exclusive')
      this.checker.expect(!this.checker.getHolders(key).some(isUnaware), 'a revoked holder was not told');
  }

  /** Most callbacks are short, and some outlast their first lease. They ignore their signal. */
  async #work(claims: readonly Claim[]): Promise<void> {
    await this.fleet.sleep(this.fleet.between(0, this.fleet.random() < 0.05 ? 14_000 : 100));
    for (const claim of claims) this.#end(claim);
  }

  #end(claim: Claim): void {
    this.checker.end(claim);
    const reason = getLostReason(claim.lease);
    if (reason === undefined) return;
    this.checker.count(claim.process, `lost: ${reason}`);
    this.checker.expect(reason === 'forced' || this.phase !== 'healthy', 'a lease was lost without a fault');
  }
}

function getLostReason({ signal }: Lease): string | undefined {
  return (signal.reason as { readonly reason?: string } | undefined)?.reason;
}
