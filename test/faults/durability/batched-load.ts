import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Document, MongoClient } from 'mongodb';
import type { Lease, Locker } from '../../../lib/core/index.js';
import { createSeededRandom } from '../../support/random.js';
import { SEED } from '../../support/rounds.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import type { PackageLoader } from '../mixed-versions/fleet/load-package.js';

const CALLERS = 64;
const KEYS = 1_000;
/** Each caller keeps its latest leases, so that a grant that the server forgets has a holder to overlap with. */
const LEASES_PER_CALLER = 2;

/** Lockers that compete for many keys on MongoDB, with enough callers to send batches. No lease expires during a test. */
export class BatchedLoad {
  readonly violations: string[] = [];
  readonly errors: unknown[] = [];
  readonly batches = { confirmed: 0, failed: 0 };
  /** How often a key went from one Locker to another. */
  handovers = 0;
  readonly #held = new Map<string, Lease>();
  readonly #latestGrants = new Map<string, { readonly token: bigint; readonly locker: Locker }>();
  readonly #members: { readonly locker: Locker; readonly client: MongoClient }[] = [];
  readonly #callers: Promise<void>[] = [];
  readonly #random = createSeededRandom(SEED);
  readonly #events = new EventEmitter();
  #isStopped = false;

  async start(url: string, versions: readonly PackageLoader[]): Promise<void> {
    for (const load of versions) {
      const [core, { mongodb }] = [await load('core'), await load('backends/mongodb')];
      const client = new MongoClient(url, { monitorCommands: true, retryWrites: false });
      this.#countBatches(client);
      const locker = new core.Locker(mongodb({ client }), { lease: '10m', operationTimeout: '20s' });
      this.#members.push({ locker, client });
      await locker.ping();
    }
    for (const { locker } of this.#members) {
      for (let i = 0; i < CALLERS; i++) this.#callers.push(this.#call(locker));
    }
  }

  /** Waits until further batches have been confirmed, and further keys have changed hands. */
  untilProgress(): Promise<void> {
    const [batches, handovers] = [this.batches.confirmed + 10, this.handovers + 100];
    const hasProgressed = async () => this.batches.confirmed >= batches && this.handovers >= handovers;
    return pollUntil('batches are confirmed and keys change hands', hasProgressed, 90_000);
  }

  /** Injects a fault at the moment when the driver sends a batch. */
  atNextBatch(inject: () => Promise<void> | void): Promise<void> {
    return new Promise((resolve) => this.#events.once('batch', () => resolve(inject())));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#callers);
    for (const { locker, client } of this.#members.splice(0)) {
      await locker.close({ drain: 0 });
      await client.close();
    }
  }

  async #call(locker: Locker): Promise<void> {
    const keys: string[] = [];
    while (!this.#isStopped) {
      try {
        const key = `key:${Math.floor(this.#random() * KEYS)}`;
        if (await this.#acquire(locker, key)) keys.push(key);
        if (keys.length > LEASES_PER_CALLER) await this.#release(keys.shift()!);
      } catch (error) {
        this.errors.push(error);
        // During an outage, a call can fail without any I/O.
        await sleep(100);
      }
    }
    for (const key of keys) await this.#release(key);
  }

  async #acquire(locker: Locker, key: string): Promise<boolean> {
    const lease = await locker.tryAcquire(key);
    if (!lease) return false;

    const previous = this.#latestGrants.get(key);
    if (this.#held.has(key)) this.violations.push(`${key} has two holders`);
    if (previous && lease.token <= previous.token) this.violations.push(`the token of ${key} did not rise`);
    if (previous && previous.locker !== locker) this.handovers++;
    this.#latestGrants.set(key, { token: lease.token, locker });
    this.#held.set(key, lease);
    return true;
  }

  async #release(key: string): Promise<void> {
    const lease = this.#held.get(key);
    this.#held.delete(key);
    await lease?.release();
  }

  #countBatches(client: MongoClient): void {
    const end = (commandName: string, hasFailed: boolean): void => {
      if (commandName === 'update') this.batches[hasFailed ? 'failed' : 'confirmed']++;
    };
    client.on('commandStarted', ({ commandName }) => {
      if (commandName === 'update') this.#events.emit('batch');
    });
    client.on('commandFailed', ({ commandName }) => end(commandName, true));
    client.on('commandSucceeded', ({ commandName, reply }) =>
      end(
        commandName,
        ['writeErrors', 'writeConcernError'].some((field) => field in (reply as Document)),
      ),
    );
  }
}
