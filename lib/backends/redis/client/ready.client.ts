import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import type { RedisClient, ScriptClient } from './redis.client.js';
import { isErrorReply } from './redis.errors.js';

/** Leaves some time for the answer. */
const READY_WITHIN_MS = 0.75 * OPERATION_TIMEOUT_MS;
/** So many connections may fail before callers are told. */
const MOST_FAILURES = 3;

/**
 * Writes only when there is a connection. The driver would keep what it is given for as long as all Sentinels or a whole
 * cluster are away, and send it when they are back: much later than anybody wants it.
 */
export class ReadyClient implements ScriptClient {
  #waiting: Promise<void> | undefined;

  /**
   * @param trouble why there is no connection, where that is known
   * @param scripts what runs them, if it is not the client itself
   */
  constructor(
    private readonly client: RedisClient,
    private readonly trouble: () => Error | undefined,
    private readonly scripts: ScriptClient = client,
  ) {}

  evalsha(...args: Parameters<ScriptClient['evalsha']>): Promise<unknown> {
    return this.#mayWrite ? this.scripts.evalsha(...args) : this.ready().then(() => this.scripts.evalsha(...args));
  }

  eval(...args: Parameters<ScriptClient['eval']>): Promise<unknown> {
    return this.#mayWrite ? this.scripts.eval(...args) : this.ready().then(() => this.scripts.eval(...args));
  }

  /** Rejects with what the last attempt to connect has failed with. */
  ready(): Promise<void> {
    if (this.#mayWrite) return Promise.resolve();
    if (!this.#waiting) {
      this.#waiting = this.#untilReady();
      const end = (): void => {
        this.#waiting = undefined;
      };
      // Before those who wait write, and nobody comes between: what was asked for first is written first.
      this.#waiting.then(end, end);
    }
    return this.#waiting;
  }

  /** Of a client that has ended for good the driver itself says so. */
  get #mayWrite(): boolean {
    return !this.#waiting && ['ready', 'end'].includes(this.client.status);
  }

  #untilReady(): Promise<void> {
    const { client } = this;
    // One that the user has made, and has not used yet.
    if (client.status === 'wait') client.connect().catch(() => undefined);
    return new Promise<void>((resolve, reject) => {
      let failures = 0;
      const end = (): void => {
        clearTimeout(timer);
        for (const [event, listener] of Object.entries(listeners)) client.off(event, listener);
      };
      const fail = (): void => {
        end();
        reject(this.trouble() ?? new Error('Connection is closed.'));
      };
      const listeners = {
        ready: () => {
          end();
          resolve();
        },
        close: () => {
          if (++failures === MOST_FAILURES || isErrorReply(this.trouble())) fail();
        },
        end: fail,
      };
      const timer = setTimeout(fail, READY_WITHIN_MS);
      for (const [event, listener] of Object.entries(listeners)) client.on(event, listener);
    });
  }
}
