import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { sleep } from '../../../core/util/retry.js';
import { ReadyClient } from './ready.client.js';
import type { RedisClient } from './redis.client.js';
import { ReplicatedClient } from './replicated.client.js';

/** The part of the package that is used: it is handed in, because only an application that locks in Redis has it. */
export type Ioredis = Pick<typeof import('ioredis'), 'Redis' | 'Cluster'>;

/**
 * The connection that carries an operation when replicas confirm writes. Renewals must not wait for the confirmation of a grant,
 * and releases must wait for neither. An operation that cancels a grant uses `grants`, so that it cannot overtake the grant.
 */
export type ConnectionRole = 'grants' | 'renewals' | 'releases';

/** Whose client it is decides who closes it. */
export interface ClientSource {
  /** A client that is not used by anybody else. */
  create(): RedisClient;
  readonly isCluster: boolean;
  /** The user's own client: commands go through it, and it is never closed by us. */
  readonly userClient?: RedisClient | undefined;
}

/** Half of what core gives to closing. */
const QUIT_WITHIN_MS = OPERATION_TIMEOUT_MS / 2;

/** What a client, or a cluster about one of its nodes, emits before it repeats what was under way. */
const CUTS = ['close', '-node'] as const;

/** The connections of one backend: opened when first needed, closed together, and opened again by the next use. */
export class RedisConnections {
  readonly #ours = new Set<RedisClient>();
  #commands: RedisClient | undefined;
  #cuts = 0;
  #trouble: Error | undefined;
  readonly #onCut = (): void => {
    this.#cuts++;
  };

  #lanes: Partial<Record<ConnectionRole, ReadyClient>> = {};

  /** @param replicas how many must confirm a grant and a renewal; then these have connections of their own */
  constructor(
    private readonly source: ClientSource,
    private readonly replicas = 0,
    /** Told when a connection is there again, and the driver has repeated what was under way. */
    private readonly onReady: () => void = () => undefined,
  ) {}

  get isCluster(): boolean {
    return this.source.isCluster;
  }

  get keyPrefix(): string {
    return this.commands.options.keyPrefix ?? '';
  }

  get commands(): RedisClient {
    return (this.#commands ??= this.#watched(this.source.userClient ?? this.open()));
  }

  /** How often commands have lost a connection so far, that of one node in a cluster. */
  get disconnectCount(): number {
    return this.#cuts;
  }

  /** Why there is no connection, if there is none. */
  get connectionError(): Error | undefined {
    return this.#trouble;
  }

  /** What runs the scripts of a lane. */
  clientFor(lane: ConnectionRole): ReadyClient {
    return (this.#lanes[this.replicas === 0 ? 'releases' : lane] ??= this.#openLane(lane));
  }

  /** Settles when commands can be sent; rejects with what keeps them from it. */
  ready(): Promise<void> {
    return this.clientFor('releases').ready();
  }

  /** A connection of its own: who subscribes, or waits for replicas, holds up everybody behind. */
  open(): RedisClient {
    const client = this.source.create();
    // ioredis reconnects by itself and tells every command that fails; without a listener it would also print.
    const hear = (error: Error): void => {
      if (client.status !== 'ready') this.#trouble = reasonOf(error, this.#trouble);
    };
    for (const event of ['error', 'node error']) client.on(event, hear);
    client.on('ready', () => (this.#trouble = undefined));
    client.on('ready', this.onReady);
    client.on('end', () => {
      if (this.#ours.has(client)) client.connect().catch(() => undefined);
    });
    this.#ours.add(client);
    return client;
  }

  async close(): Promise<void> {
    const ours = [...this.#ours];
    this.#ours.clear();
    for (const event of CUTS) this.#commands?.off(event, this.#onCut);
    this.#commands?.off('ready', this.onReady);
    this.#commands = undefined;
    this.#lanes = {};
    await Promise.all(ours.map(closed));
  }

  #openLane(lane: ConnectionRole): ReadyClient {
    const trouble = (): Error | undefined => this.#trouble;
    if (this.replicas === 0 || lane === 'releases') return new ReadyClient(this.commands, trouble);
    const client = this.open();
    return new ReadyClient(client, trouble, new ReplicatedClient(client, this.replicas));
  }

  #watched(client: RedisClient): RedisClient {
    for (const event of CUTS) client.on(event, this.#onCut);
    if (client === this.source.userClient) client.on('ready', this.onReady);
    return client;
  }
}

/** A cluster says in the end that no node has answered, and that its connection is closed: each node has said why before. */
function reasonOf(error: Error & { readonly lastNodeError?: Error | null }, known: Error | undefined): Error {
  const reason = error.lastNodeError ?? error;
  return reason.message === 'Connection is closed.' ? (known ?? reason) : reason;
}

/** Ends once the answers that are under way have come; at once where nobody answers. */
async function closed(client: RedisClient): Promise<void> {
  if (client.status === 'ready') {
    const bound = new AbortController();
    const quit = client.quit().catch(() => undefined);
    await Promise.race([quit, sleep(QUIT_WITHIN_MS, { signal: bound.signal })]);
    bound.abort();
  }
  // One that has ended would start a timer for a socket that is no more.
  if (client.status !== 'end') client.disconnect();
}
