import { isLockError, type Lease, type Locker, LockLostError, type LostReason } from '../../../lib/core/index.js';
import type { Call, CallTracker } from './call-tracker.js';
import type { Command, CommandName, CommandOf, CallOptions } from './commands.js';
import type { ProcessClock } from './process-clock.js';
import type { RunReport } from './run-report.js';

/** A simulated process with one `Locker`, and the faults that can be injected into it. */
export interface ModelClient {
  readonly locker: Locker;
  readonly clock: ProcessClock;
  /** False while the process is stopped or suspended, and after it has crashed. */
  readonly isRunning: boolean;
  readonly isDead: boolean;
  isClosing: boolean;
  /** Whether a fault may have affected the process within the last `ms`. */
  hadFaultWithin(ms: number): boolean;
  stop(how: 'stopped' | 'suspended', ms: number): void;
  crash(): void;
  jump(ms: number): void;
  cut(ms: number, repliesOnly: boolean): void;
  scheduleFault(command: CommandOf<'fault'>): void;
}

export interface TrackedLease<Client extends ModelClient> {
  readonly client: Client;
  readonly lease: Lease;
  readonly options: CallOptions;
  /** The reason for the loss that was reported to the holder, if any. */
  readonly lossReason: LostReason | undefined;
}

export interface LeaseTracker<Client extends ModelClient, Tracked extends TrackedLease<Client>> {
  readonly live: readonly Tracked[];
  onGranted(client: Client, lease: Lease, options: CallOptions): Tracked;
}

type Actions = { readonly [Name in CommandName]: (command: CommandOf<Name>) => void | Promise<void> };

const DRAIN_MS = 100;

/** Runs commands against several simulated processes, and tracks every operation until it settles. */
export abstract class ModelRunner<Client extends ModelClient, Tracked extends TrackedLease<Client>> {
  abstract readonly report: RunReport;
  protected abstract readonly leaseChecker: LeaseTracker<Client, Tracked>;
  protected abstract readonly calls: CallTracker<Client>;
  protected readonly clients: Client[] = [];
  /** The processes that have crashed or are closing. */
  protected readonly retired: Client[] = [];
  protected readonly held: Tracked[] = [];
  readonly #released: { readonly tracked: Tracked; readonly end: Promise<unknown> }[] = [];
  /** The operations that must still settle, and their processes. */
  readonly #unsettled = new Map<Promise<unknown>, Client>();

  protected abstract start(): Client;
  protected abstract advance(ms: number): Promise<void>;
  protected abstract deleteKey(key: string): Promise<void>;
  /** Whether the lease may have been lost without a notification to its holder. */
  protected abstract mayBeLost(tracked: Tracked): boolean;

  protected async execute(command: Command): Promise<void> {
    await (this.#actions[command.do] as (command: Command) => void | Promise<void>)(command);
  }

  readonly #actions: Actions = {
    acquire: (command) => this.#acquire(command, command.options),
    tryAcquire: (command) => this.#acquire(command, { ...command.options, wait: 0 }),
    using: ({ at, key, options, workMs }) => {
      const client = this.#findRunning(at);
      if (client) this.#track(client, this.#use(this.#begin(client, key, options), workMs));
    },
    release: ({ pick }) => {
      const tracked = pickItem(this.held, pick);
      if (tracked?.client.isRunning) this.release(tracked);
    },
    releaseAgain: ({ pick }) => {
      const released = pickItem(this.#released, pick);
      if (!released?.tracked.client.isRunning) return;
      if (released.tracked.lease.release() !== released.end)
        this.report.addViolation('F06: a second release() returned a different promise');
    },
    cancel: ({ pick }) => {
      const call = pickItem(this.calls.pending, pick);
      if (call?.client.isRunning) call.abortController.abort();
    },
    advance: ({ ms }) => this.advance(ms),
    stop: ({ at, ms }) => this.#findRunning(at)?.stop('stopped', ms),
    sleep: ({ at, ms }) => this.#findRunning(at)?.stop('suspended', ms),
    cut: ({ at, ms }) => this.clients[at]?.cut(ms, false),
    cutReplies: ({ at, ms }) => this.clients[at]?.cut(ms, true),
    jump: ({ at, ms }) => this.#findRunning(at)?.jump(ms),
    fault: (command) => this.clients[command.at]?.scheduleFault(command),
    crash: ({ at }) => {
      this.clients[at]?.crash();
      this.#replace(at);
    },
    close: ({ at }) => {
      const client = this.#findRunning(at);
      if (!client) return;
      this.close(client);
      this.#replace(at);
    },
    deleteKey: ({ key }) => this.deleteKey(key),
  };

  protected holds(client: Client, key: string): boolean {
    return this.leaseChecker.live.some((tracked) => tracked.client === client && tracked.lease.storeKey === key);
  }

  /** The number of unsettled operations in live processes. */
  protected get unsettled(): number {
    return [...this.#unsettled.values()].filter(({ isDead }) => !isDead).length;
  }

  protected get liveClients(): Client[] {
    return [...this.clients, ...this.retired].filter(({ isDead }) => !isDead);
  }

  protected release(tracked: Tracked): void {
    this.held.splice(this.held.indexOf(tracked), 1);
    const end = tracked.lease.release();
    this.#released.push({ tracked, end });
    const checked = end.then(
      (result) => {
        const isLost = tracked.lossReason !== undefined || this.mayBeLost(tracked);
        if (!result.released && !isLost)
          this.report.addViolation(`release() of a valid lease reported ${result.reason}`);
        if (result.released && tracked.lossReason)
          this.report.addViolation('release() of a lost lease reported success');
      },
      (error: unknown) => {
        const isBackendError = isLockError(error) && error.code === 'LOCK_BACKEND';
        if (!isBackendError || !this.mayBeLost(tracked)) this.report.addViolation(`release() threw ${String(error)}`);
      },
    );
    this.#track(tracked.client, checked);
  }

  protected releaseAll(): void {
    for (const tracked of [...this.held]) {
      if (tracked.client.isRunning) this.release(tracked);
      else if (tracked.client.isDead) this.held.splice(this.held.indexOf(tracked), 1);
    }
  }

  protected close(client: Client): void {
    client.isClosing = true;
    const closed = client.locker.close({ drain: DRAIN_MS }).catch((error: unknown) => {
      if (!isLockError(error)) this.report.addViolation(`close() threw ${String(error)}`);
    });
    this.#track(client, closed);
  }

  #replace(at: number): void {
    if (this.clients[at]) this.retired.push(...this.clients.splice(at, 1, this.start()));
  }

  #findRunning(at: number): Client | undefined {
    const client = this.clients[at];
    return client?.isRunning ? client : undefined;
  }

  #begin(client: Client, key: string, options: CallOptions): Call<Client> {
    return this.calls.begin(client, key, options, this.holds(client, key));
  }

  #acquire({ do: method, at, key }: CommandOf<'acquire' | 'tryAcquire'>, options: CallOptions): void {
    const client = this.#findRunning(at);
    if (!client) return;
    const call = this.#begin(client, key, options);
    const { wait, ...tryOptions } = { ...options, signal: call.abortController.signal };
    const { locker } = client;
    const acquiring =
      method === 'acquire' ? locker.acquire(key, { wait, ...tryOptions }) : locker.tryAcquire(key, tryOptions);
    const checked = acquiring.then(
      (lease) => {
        if (lease) this.held.push(this.#onGranted(call, lease));
        else this.calls.onBusy(call);
      },
      (error: unknown) => this.calls.onFailed(call, error),
    );
    this.#track(client, checked);
  }

  async #use(call: Call<Client>, workMs: number): Promise<void> {
    const { client, key, options, abortController } = call;
    let tracked: Tracked | undefined;
    try {
      await client.locker.using(key, { ...options, signal: abortController.signal }, async (lease) => {
        tracked = this.#onGranted(call, lease);
        await new Promise<void>((resolve) => {
          client.clock.setTimer(resolve, workMs);
          lease.signal.addEventListener('abort', () => resolve());
        });
      });
      if (tracked?.lossReason) this.report.addViolation('using() resolved although its lease was lost');
    } catch (error) {
      if (!tracked) this.calls.onFailed(call, error);
      else if (!(error instanceof LockLostError) || !(tracked.lossReason ?? this.mayBeLost(tracked))) {
        this.report.addViolation(`using() threw an unexpected error after its grant: ${String(error)}`);
      }
    }
  }

  #onGranted(call: Call<Client>, lease: Lease): Tracked {
    this.calls.onGranted(call);
    return this.leaseChecker.onGranted(call.client, lease, call.options);
  }

  #track(client: Client, operation: Promise<unknown>): void {
    this.#unsettled.set(operation, client);
    const settled = (): void => void this.#unsettled.delete(operation);
    operation.then(settled, (error: unknown) => {
      settled();
      this.report.addViolation(`An operation failed with an unexpected error: ${String(error)}`);
    });
  }
}

function pickItem<T>(items: readonly T[], pick: number): T | undefined {
  return items[pick % Math.max(1, items.length)];
}
