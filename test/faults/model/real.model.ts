import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '../../../lib/core/time/clock.js';
import type { LockBackend } from '../../../lib/core/index.js';
import { Locker } from '../../../lib/core/index.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { CallTracker } from './call-tracker.js';
import type { Command, ModelParameters } from './commands.js';
import { ModelRunner } from './model-runner.js';
import { type RealTrackedLease, RealLeaseChecker } from './real-lease-checker.js';
import { RealClient } from './real-client.js';
import { RunReport } from './run-report.js';

export const REAL_PARAMETERS: ModelParameters = {
  processes: 2,
  keys: ['a'],
  leases: [300, 600],
  waits: [0, 50, 1_500, 1_500],
  maxDurationMs: 1_200,
  faultWeight: 3,
  // Drivers use the real clock, so a suspension cannot be simulated. Deleting a key would depend on each backend's
  // storage format.
  excluded: ['sleep', 'deleteKey'],
};

const STEP_MS = 100;
/**
 * How many steps the model waits for all operations to settle. It covers a wait, the timeouts and a session expiry
 * together.
 */
const MAX_STEPS = 200;
/** How long a crashed holder, and the queue entries of crashed waiters, can block a key. */
const FREE_WITHIN_MS = 10_000;

/** A real backend that the spec has started for its own use. */
export interface RealBackend {
  /** Undefined if the backend is a file, which has no connection to cut. */
  readonly url: string | undefined;
  open(url: string | undefined): LockBackend;
  /** Counts the holds and queue entries that remain in the backend. */
  leftovers(): Promise<number>;
  stop(): Promise<void>;
}

/**
 * Runs commands against several simulated processes that share a real backend, each through its own proxy. Each run
 * prefixes its keys, so that runs can be concurrent.
 */
export class RealModel extends ModelRunner<RealClient, RealTrackedLease> {
  readonly report = new RunReport(systemClock);
  protected readonly leaseChecker = new RealLeaseChecker(this.report);
  protected readonly calls = new CallTracker<RealClient>(
    systemClock,
    { getStates: () => ({ mayBeTakenSince: () => true }) },
    this.report,
  );

  private constructor(
    private readonly backend: RealBackend,
    private readonly name: string,
    private readonly proxies: (TcpProxy | undefined)[],
  ) {
    super();
    for (let i = 0; i < REAL_PARAMETERS.processes; i++) this.clients.push(this.start());
  }

  static async run(backend: RealBackend, name: string, commands: readonly Command[]): Promise<RunReport> {
    const replacements = commands.filter(
      ({ do: commandName }) => commandName === 'crash' || commandName === 'close',
    ).length;
    const proxies = await Promise.all(
      Array.from({ length: REAL_PARAMETERS.processes + replacements }, async () =>
        backend.url ? await TcpProxy.start(backend.url) : undefined,
      ),
    );
    const model = new RealModel(backend, name, proxies);
    try {
      await Promise.all(model.clients.map(({ locker }, i) => warmUp(locker, `${name}-warm-up-${i}`)));
      for (const command of commands) {
        await model.execute('key' in command ? model.#withKeyPrefix(command) : command);
        // Lets a caller receive a granted lease before the next command can abort the call.
        await setImmediate();
      }
      await model.#settle();
    } finally {
      await Promise.all([...model.clients, ...model.retired].map((client) => client.end()));
      await Promise.all(model.proxies.map(async (spare) => spare?.close()));
    }
    return model.report;
  }

  protected start(): RealClient {
    const proxy = this.proxies.shift();
    return new RealClient(this.backend.open(proxy?.url), proxy);
  }

  protected advance(ms: number): Promise<void> {
    return sleep(ms);
  }

  protected deleteKey(): Promise<void> {
    return Promise.resolve();
  }

  protected mayBeLost(): boolean {
    return true;
  }

  #withKeyPrefix<C extends Command & { readonly key: string }>(command: C): C {
    return { ...command, key: `${this.name}-${command.key}` };
  }

  async #settle(): Promise<void> {
    for (const client of this.liveClients) {
      await client.heal();
      client.resume();
    }
    for (let step = 0; step < MAX_STEPS && this.unsettled + this.held.length > 0; step++) {
      this.releaseAll();
      await sleep(STEP_MS);
    }
    if (this.unsettled > 0) this.report.addViolation(`${this.unsettled} operations never settled`);
    for (const { locker } of this.liveClients) {
      const { held, waiting } = locker.counts();
      if (held + waiting > 0) this.report.addViolation(`A locker still has ${held} holders and ${waiting} waiters`);
    }
    const probe = new Locker(this.backend.open(this.backend.url));
    for (const key of REAL_PARAMETERS.keys) {
      await probe
        .using(`${this.name}-${key}`, { wait: FREE_WITHIN_MS }, () => undefined)
        .catch((error: unknown) =>
          this.report.addViolation(`${key}: cannot be locked after the run: ${String(error)}`),
        );
    }
    for (const client of this.clients) this.close(client);
    await probe.close();
    for (let step = 0; step < MAX_STEPS && this.unsettled > 0; step++) await sleep(STEP_MS);
    if (this.unsettled > 0) this.report.addViolation(`${this.unsettled} lockers did not close`);
  }
}

/** A server that has just started can take longer than a whole run, or a ZooKeeper session, to answer a request. */
function warmUp(locker: Locker, key: string): Promise<void> {
  return pollUntil('the server is ready for a run', async () => {
    try {
      return await locker.using(key, () => true);
    } catch (error) {
      expect(error).toMatchObject({ code: 'LOCK_LOST' });
      return false;
    }
  });
}
