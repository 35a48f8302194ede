import { fatalError } from '../proxy/postgres-error.js';
import { TcpProxy } from '../proxy/tcp-proxy.js';

/** AuthenticationSASL: a PostgreSQL's first words to a client. */
const WHO_ARE_YOU = Buffer.from('R\0\0\0\x17\0\0\0\x0a', 'latin1');

/**
 * Stands in for Supavisor, the pooler of Supabase, before a real PostgreSQL. It only imitates how that refuses clients: by its
 * sources always with XX000, so that the words alone tell what is wrong.
 */
export class SupavisorStandIn {
  #refusals: string[] = [];
  #refused = 0;

  private constructor(private readonly proxy: TcpProxy) {
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' || !chunk.subarray(0, WHO_ARE_YOU.length).equals(WHO_ARE_YOU)) return chunk;
      const message = this.#refusals.shift();
      if (message === undefined) return chunk;
      this.#refused++;
      return fatalError('XX000', message);
    });
  }

  static async start(url: string): Promise<SupavisorStandIn> {
    return new SupavisorStandIn(await TcpProxy.start(url));
  }

  get url(): string {
    return this.proxy.url;
  }

  /** How many clients it has refused. */
  get refused(): number {
    return this.#refused;
  }

  /** Refuses so many of the next clients with this message. */
  refuse(message: string, clients: number): void {
    this.#refusals = Array.from({ length: clients }, () => message);
  }

  close(): Promise<void> {
    return this.proxy.close();
  }
}
