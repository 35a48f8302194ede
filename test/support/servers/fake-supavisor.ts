import { fatalError } from '../proxy/postgres-error.js';
import { TcpProxy } from '../proxy/tcp-proxy.js';

/** AuthenticationSASL, the first message that PostgreSQL sends to a client. */
const AUTHENTICATION_SASL = Buffer.from('R\0\0\0\x17\0\0\0\x0a', 'latin1');

/**
 * Simulates Supavisor, Supabase's connection pooler, in front of a real PostgreSQL server. It imitates only how
 * Supavisor refuses clients. According to its source code, it always uses SQLSTATE XX000, so only the message
 * identifies the cause.
 */
export class FakeSupavisor {
  #refusals: string[] = [];
  #refused = 0;

  private constructor(private readonly proxy: TcpProxy) {
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' || !chunk.subarray(0, AUTHENTICATION_SASL.length).equals(AUTHENTICATION_SASL))
        return chunk;
      const message = this.#refusals.shift();
      if (message === undefined) return chunk;
      this.#refused++;
      return fatalError('XX000', message);
    });
  }

  static async start(url: string): Promise<FakeSupavisor> {
    return new FakeSupavisor(await TcpProxy.start(url));
  }

  get url(): string {
    return this.proxy.url;
  }

  /** The number of clients refused so far. */
  get refused(): number {
    return this.#refused;
  }

  /** Refuses the next `clients` connections with this message. */
  refuse(message: string, clients: number): void {
    this.#refusals = Array.from({ length: clients }, () => message);
  }

  close(): Promise<void> {
    return this.proxy.close();
  }
}
