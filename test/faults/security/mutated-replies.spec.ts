import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { isLockError, type Lease, Locker } from '../../../lib/core/index.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { connected } from '../../support/clients/connected.js';
import { boundOfRounds, rounds } from '../../support/rounds.js';
import { seeded } from '../../support/random.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { type OwnStore, STORES } from '../../integration/security/stores.js';

/** For each store, of every kind; `LOCKED_FLIPS=5000` for a long look. */
const FLIPS = Number(process.env['LOCKED_FLIPS'] ?? rounds('spoiltAnswers'));
const VICTIMS = 12;
const SEED = 7;
/** So short that what a lost answer leaves at the store is soon over. */
const LEASE = { lease: 1_000 } as const;
/** Of one attempt: core's bound on a call, and a few of them. */
const ATTEMPT_MS = 8_000;

type Flip = (chunk: Buffer) => Buffer;

/** What a network without a checksum of its own, a bad proxy, or somebody in between does to an answer. */
function flips(random: () => number): Flip[] {
  const at = (chunk: Buffer): number => Math.floor(random() * chunk.length);
  return [
    (chunk) => {
      const flipped = Buffer.from(chunk);
      const place = at(chunk);
      flipped[place] = (flipped[place] ?? 0) ^ (1 << Math.floor(random() * 8));
      return flipped;
    },
    (chunk) => chunk.subarray(0, at(chunk)),
    (chunk) => Buffer.concat([chunk, chunk]),
    (chunk) => Buffer.from(chunk).fill(Math.floor(random() * 256), at(chunk)),
    (chunk) => Buffer.from(chunk.map((byte) => (byte === 0x30 ? 0x31 : byte))),
  ];
}

/** A client behind a proxy that spoils the answer to one request at a time. */
class Victim {
  #next: Flip | undefined;
  spoilt = 0;

  private constructor(
    private readonly proxy: TcpProxy,
    readonly locks: Locker,
  ) {
    proxy.filter((direction, chunk) => {
      if (direction !== 'toClient' || !this.#next) return chunk;
      const spoilt = this.#next(chunk);
      this.#next = undefined;
      this.spoilt++;
      return spoilt.length > 0 ? spoilt : undefined;
    });
  }

  static async behind(store: OwnStore): Promise<Victim> {
    const proxy = await TcpProxy.start(store.url);
    const victim = new Victim(proxy, new Locker(await loadBackend(proxy.url)));
    await connected(victim.locks);
    return victim;
  }

  /** What it comes to: a lease, nothing, or an error of ours. */
  async attempt(key: string, flip: Flip): Promise<Lease | undefined> {
    this.#next = flip;
    const result = await this.locks.tryAcquire(key, LEASE).catch((error: unknown) => error);
    this.#next = undefined;
    if (!(result instanceof Error)) return result as Lease | undefined;
    if (!isLockError(result)) throw result;
    // Whatever the stream has come to: the next one begins with a new connection.
    this.proxy.cut();
    return undefined;
  }

  async end(): Promise<void> {
    await this.locks.close({ drain: 0 });
    await this.proxy.close();
  }
}

/**
 * Not PostgreSQL, whose driver throws at what it cannot read where nobody can catch it, and not ZooKeeper, where a spoilt
 * list of nodes is a list. Only Redis says in a grant whom it is for: elsewhere nothing but TLS tells the two apart.
 */
const SPOILT = ['redis', 'mariadb'] as const;

describe.each(SPOILT)('answers of %s that were spoilt on their way', (name) => {
  let store: OwnStore;
  let victims: Victim[];
  let holder: Locker;

  beforeAll(async () => {
    store = await STORES[name]();
    holder = new Locker(await loadBackend(store.url));
    victims = await Promise.all(Array.from({ length: VICTIMS }, () => Victim.behind(store)));
  }, boundOfRounds(120_000));

  afterAll(async () => {
    await Promise.all([...victims.map((victim) => victim.end()), holder.close({ drain: 0 })]);
    await store.stop();
  }, boundOfRounds(60_000));

  it(
    `end in an error of ours or in an answer, ${FLIPS} times, and Redis grants nobody what somebody holds`,
    async () => {
      const held = await holder.acquire('held', { lease: '5m' });
      let granted = 0;
      await Promise.all(
        victims.map(async (victim, i) => {
          const kinds = flips(seeded(SEED + i));
          for (let run = 0; run < FLIPS / VICTIMS; run++) {
            const flip = kinds[run % kinds.length];
            if (flip && (await victim.attempt('held', flip))) granted++;
          }
        }),
      );
      expect(name === 'redis' ? granted : 0).toBe(0);
      expect(victims.reduce((sum, { spoilt }) => sum + spoilt, 0)).toBeGreaterThan(FLIPS / 2);
      held.assertHeld();
      expect(await held.release()).toEqual({ released: true });
      await askUntil('nothing of the locks is left', async () => (await store.residue()) === 0);
    },
    (FLIPS / VICTIMS) * ATTEMPT_MS,
  );
});
