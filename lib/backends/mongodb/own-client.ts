// The client that the backend opens from a URL. It connects on first use, and again after a failed attempt or `close()`.
//
// A firewall can forget connections without telling either side. The driver then gives each retry another dead connection
// from its pool, until the lease is lost. So while requests get no reply, a second client is tried. It takes over only if
// it gets a reply before the first one does, so a slow server or a slow handshake does not cost a working pool.

import type { MongoClient } from 'mongodb';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import { systemClock } from '../../core/time/clock.js';
import { startWatchdog, withTimeout } from '../../core/time/watchdog.js';
import { type LockCollection, type MongodbSource, openCollection } from './mongodb.source.js';
import { sayHello } from './server-hello.js';

interface Connection {
  readonly client: MongoClient;
  readonly collection: Promise<LockCollection>;
  hasReplied: boolean;
  /** When the first request since the last reply was made. */
  silentSince: number | undefined;
}

export class OwnClient implements MongodbSource {
  readonly ownsClient = true;
  /** The current client, a second one that is being tried, and replaced ones whose requests may still get a reply. */
  readonly #openClients = new Set<MongoClient>();
  #current: Connection | undefined;
  #replacing: Promise<void> | undefined;

  constructor(
    private readonly createClient: (timeoutMs: number) => MongoClient,
    private readonly database: string | undefined,
    readonly collectionName: string,
  ) {}

  async run<T>(operation: (collection: LockCollection) => Promise<T>, timeoutMs: number): Promise<T> {
    let connection = (this.#current ??= this.#open(timeoutMs));
    const now = systemClock.mono();
    connection.silentSince ??= now;

    if (connection.hasReplied && now - connection.silentSince > TIMEOUT_SHARES.mongodbSilence * timeoutMs) {
      connection = await this.#trySecondClient(connection, timeoutMs);
      connection.silentSince ??= systemClock.mono();
    }

    try {
      const result = await operation(await connection.collection);
      recordReply(connection);
      return result;
    } catch (error) {
      if (isErrorReply(error)) recordReply(connection);
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#current = undefined;
    await Promise.all([...this.#openClients].map((client) => this.#closeClient(client)));
  }

  #open(timeoutMs: number): Connection {
    const client = this.createClient(timeoutMs);
    this.#openClients.add(client);
    return { client, collection: this.#connect(client), hasReplied: false, silentSince: undefined };
  }

  async #connect(client: MongoClient): Promise<LockCollection> {
    try {
      await client.connect();
    } catch (error) {
      this.#openClients.delete(client);
      if (this.#current?.client === client) this.#current = undefined;
      throw error;
    }

    // A client that was closed while it resolved an SRV name still connects, so it must be closed again.
    if (!this.#openClients.has(client)) await client.close();
    return openCollection(client.db(this.database), this.collectionName);
  }

  /** @returns the connection to use */
  async #trySecondClient(first: Connection, timeoutMs: number): Promise<Connection> {
    this.#replacing ??= this.#replace(first, timeoutMs).finally(() => (this.#replacing = undefined));
    await withTimeout(this.#replacing, TIMEOUT_SHARES.mongodbSecondClient * timeoutMs);
    // After `close()`, there is no current client, and the request fails on the closed one.
    return this.#current ?? first;
  }

  async #replace(first: Connection, timeoutMs: number): Promise<void> {
    const { silentSince } = first;
    const second = this.#open(timeoutMs);

    try {
      await sayHello((await second.collection).db);
      recordReply(second);
    } catch {
      // The server is unreachable for both clients, which the requests on the first one report.
    }

    const hasAnsweredFirst = second.hasReplied && this.#current === first && first.silentSince === silentSince;

    if (!hasAnsweredFirst) {
      this.#discard(second.client);
      return;
    }

    this.#current = second;
    // A late reply to a renewal still extends its lease, so the first client stays open until its requests have timed out.
    startWatchdog(TIMEOUT_SHARES.mongodbDriver * timeoutMs, () => this.#discard(first.client));
  }

  /** No request uses the client any more, so an error from closing it concerns nobody. */
  #discard(client: MongoClient): void {
    this.#closeClient(client).catch(() => undefined);
  }

  async #closeClient(client: MongoClient): Promise<void> {
    if (this.#openClients.delete(client)) await client.close();
  }
}

function recordReply(connection: Connection): void {
  connection.hasReplied = true;
  connection.silentSince = undefined;
}

/** Only an error from the server has a numeric code. */
function isErrorReply(error: unknown): boolean {
  return typeof (Object(error) as { code?: unknown }).code === 'number';
}
