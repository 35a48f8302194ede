import { setTimeout as sleep } from 'node:timers/promises';
import { isErrorReply } from '../client/error.kinds.js';
import { ELECTION_CHANNEL, FAILOVER_CHANNELS, SWITCH_CHANNEL } from './announcement.js';
import type { SentinelConnection } from './sentinel.connection.js';
import { parsePeers } from './sentinel.list.js';
import type { ServerAddress } from './server.address.js';

/** Short, because a failover often follows the restart of a Sentinel. */
const RECONNECT_DELAY_MS = 500;
/** How often the subscription is verified, and the other Sentinels are listed. */
const VERIFY_INTERVAL_MS = 10_000;
/** Fewer failures in a row are not a problem, because the Sentinel may just be restarting. */
const FAILURES_UNTIL_PROBLEM = 4;

/** The events after which the list of the other Sentinels may have changed. */
const PEER_CHANNELS = ['+sentinel', '+sentinel-address-switch', '+sdown', '-sdown'];
const OPTIONAL_CHANNELS = [...FAILOVER_CHANNELS, ...PEER_CHANNELS].filter((channel) => channel !== SWITCH_CHANNEL);

export interface SubscriptionSettings {
  readonly masterName: string;
  /** Whether to ask the Sentinel for the other Sentinels. */
  readonly listsPeers: boolean;
  createConnection(): SentinelConnection;
  /** Translates an address that the Sentinel has announced to one that this process can reach. */
  mapAddress(announced: ServerAddress): ServerAddress;
  onMessage(channel: string, message: string): void;
  /** `isLive`, `peers` or `problem` may have changed. */
  onChange(): void;
}

/** Stays subscribed to one Sentinel until it is closed. A failure is never thrown, and only shows in `problem`. */
export class SentinelSubscription {
  readonly #connections = new Set<SentinelConnection>();
  #isClosed = false;
  #isLive = false;
  #peers: readonly ServerAddress[] | undefined;
  #problem: string | undefined;
  #failureCount = 0;

  constructor(private readonly settings: SubscriptionSettings) {
    void this.#run();
  }

  /** Whether a switch that the Sentinel announced now would be received. */
  get isLive(): boolean {
    return this.#isLive;
  }

  /** The other Sentinels that this one considers up. They are unknown unless it is live. */
  get peers(): readonly ServerAddress[] | undefined {
    return this.#isLive ? this.#peers : undefined;
  }

  /** The lasting reason why a failover that this Sentinel leads would not be noticed in time, if there is one. */
  get problem(): string | undefined {
    return this.#problem;
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      await this.#withConnection(
        (connection) => this.#listen(connection),
        (reason) => this.#recordFailure(reason),
      );
      await sleep(RECONNECT_DELAY_MS, undefined, { ref: false });
    }
  }

  /** Rejects when the connection ends. Repeating the subscription detects a Sentinel that hangs or has vanished. */
  async #listen(connection: SentinelConnection): Promise<never> {
    connection.onMessage((channel, message) => {
      // A Sentinel may monitor hundreds of masters, and publishes the loss of a peer once for each of them.
      const isAboutMaster = message.split(' ').includes(this.settings.masterName);
      if (this.#isClosed || !isAboutMaster) return;
      if (PEER_CHANNELS.includes(channel)) void this.#listPeers();
      this.settings.onMessage(channel, message);
    });

    for (;;) {
      const deniedChannels = await subscribe(connection);
      this.#isLive = true;
      this.#failureCount = 0;
      this.#problem = deniedChannels.includes(ELECTION_CHANNEL) ? `NOPERM for ${ELECTION_CHANNEL}` : undefined;
      this.#notify();
      void this.#listPeers();
      await sleep(VERIFY_INTERVAL_MS, undefined, { ref: false, signal: connection.ended });
    }
  }

  /** Uses a temporary connection, because a subscribed one accepts no other commands. */
  async #listPeers(): Promise<void> {
    if (!this.settings.listsPeers || this.#isClosed) return;
    await this.#withConnection(
      async (connection) => {
        const reply = await connection.call('sentinel', 'sentinels', this.settings.masterName);
        this.#peers = parsePeers(reply).map((address) => this.settings.mapAddress(address));
      },
      () => (this.#peers = undefined),
    );
    this.#notify();
  }

  async #withConnection(
    work: (connection: SentinelConnection) => Promise<void>,
    onFailure: (reason: string) => void,
  ): Promise<void> {
    const connection = this.settings.createConnection();
    this.#connections.add(connection);

    try {
      await connection.open();
      await work(connection);
    } catch (error) {
      onFailure(connection.explain(error));
    } finally {
      this.#connections.delete(connection);
      connection.close();
    }
  }

  #recordFailure(reason: string): void {
    this.#isLive = false;
    this.#failureCount++;
    if (this.#failureCount >= FAILURES_UNTIL_PROBLEM) this.#problem = reason;
    this.#notify();
  }

  #notify(): void {
    if (!this.#isClosed) this.settings.onChange();
  }
}

/**
 * Subscribes to each channel separately, because an ACL rejects a whole command if it denies one of its channels.
 *
 * @returns the optional channels that were denied
 */
async function subscribe(connection: SentinelConnection): Promise<string[]> {
  await connection.call('subscribe', SWITCH_CHANNEL);
  const deniedChannels: string[] = [];
  const requests = OPTIONAL_CHANNELS.map((channel) =>
    connection.call('subscribe', channel).catch((error: unknown) => {
      if (!isErrorReply(error)) throw error;
      deniedChannels.push(channel);
    }),
  );
  await Promise.all(requests);
  return deniedChannels;
}
