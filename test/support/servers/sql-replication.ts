import { TcpProxy } from '../proxy/tcp-proxy.js';
import type { SqlOptions } from './sql-engines.js';
import type { SqlServer } from './sql-server.js';
import { stopAll } from './start-together.js';

export interface ReplicationOptions extends SqlOptions {
  /** Whether a commit waits until the standby has received it, however long that takes. */
  readonly isSynchronous?: boolean;
}

export interface ReplicationParts {
  readonly primary: SqlServer;
  readonly standby: SqlServer;
  /** Carries the replication stream. Whichever server is the standby connects to it. */
  readonly link: TcpProxy;
  /** The stable address of the primary. */
  readonly writer: TcpProxy;
}

/** A primary SQL server with one read-only standby, and a writer address that follows the primary. */
export abstract class SqlReplication {
  #primary: SqlServer;
  #standby: SqlServer;
  readonly #link: TcpProxy;
  /** Stands for a DNS name or a load balancer. */
  readonly writer: TcpProxy;

  protected constructor({ primary, standby, link, writer }: ReplicationParts) {
    this.#primary = primary;
    this.#standby = standby;
    this.#link = link;
    this.writer = writer;
  }

  get primary(): SqlServer {
    return this.#primary;
  }

  get standby(): SqlServer {
    return this.#standby;
  }

  /** The writer address, for the least-privileged user. */
  get url(): string {
    return this.writer.url;
  }

  /** Holds back the replication stream. The standby still answers queries, with the data that it has. */
  stallStandby(): void {
    this.#link.blackhole('both');
  }

  resumeStandby(): Promise<void> {
    return this.#link.heal();
  }

  /** A planned switchover: exchanges the roles, and then moves the writer address. */
  async switchOver(): Promise<void> {
    await this.switchRoles();
    this.routeToPrimary();
  }

  /**
   * Promotes the standby without losing a commit, and makes the old primary its read-only standby. The writer address
   * still leads to the old primary, like a DNS record that has not expired.
   */
  async switchRoles(): Promise<void> {
    const oldPrimary = this.#primary;
    const newPrimary = this.#standby;
    await this.handOver(oldPrimary, newPrimary);
    this.#primary = newPrimary;
    this.#standby = oldPrimary;
    this.#link.retarget(newPrimary.url);
    await this.startStandby();
  }

  /** Sends new connections to the primary. Open connections stay where they are, unless you call `writer.cut()`. */
  routeToPrimary(): void {
    this.writer.retarget(this.#primary.url);
  }

  /** Waits until queries on the standby see everything that the primary has committed. */
  abstract untilCaughtUp(): Promise<void>;

  async stop(): Promise<void> {
    await Promise.all([this.writer.close(), this.#link.close()]);
    await stopAll([this.#primary, this.#standby]);
  }

  protected get linkPort(): string {
    return new URL(this.#link.url).port;
  }

  /** Ends the writes on the old primary, and promotes the standby once it has all of them. */
  protected abstract handOver(oldPrimary: SqlServer, newPrimary: SqlServer): Promise<void>;

  /** Makes `standby` follow `primary`, and waits until it does. */
  protected abstract startStandby(): Promise<void>;
}

/** Starts the proxies in front of a primary. */
export async function startProxies(primary: SqlServer): Promise<Pick<ReplicationParts, 'link' | 'writer'>> {
  return { link: await TcpProxy.start(primary.url), writer: await TcpProxy.start(primary.url) };
}
