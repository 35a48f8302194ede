import { randomUUID } from 'node:crypto';
import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { startWatchdog } from '../../core/util/watchdog.js';
import { systemClock } from '../../core/util/clock.js';
import { COUNTED_SUFFIX } from './lua/queue.script.js';
import type { RedisClient } from './client/redis.client.js';

export interface WakeListener {
  /** Somebody ought to look at its key again, in so many ms. */
  onWake(owner: string, inMs: number): void;
  /** From now on every message arrives; what was sent before may have been missed. */
  onSubscribed(): void;
  /** Messages will not come. */
  onSubscribeDenied(error: unknown): void;
}

/** How often the connection is made sure of while somebody waits. */
const VERIFY_MS = 10_000;
const REPEAT_MS = 1_000;

/** Only the owner is read. The time, length and tokens in the message are there for older releases. */
const GRANTED = /^granted \d+ \d+ \d+\.\d+\.(.*)$/s;
const LOOK = /^look (\d+) (.*)$/s;

/** The one channel on which this process hears that it was granted a key; one connection, however many locks. */
export class WakeChannel {
  readonly name = `nestjs-locked:wake:${randomUUID()}`;
  #isLive = false;
  #isRefused = false;
  #isCounted = false;
  #verifiedAt = 0;

  constructor(
    private readonly client: RedisClient,
    private readonly listener: WakeListener,
    /** How many hear a channel, as the server tells who publishes there. A cluster counts only those who are connected to one node. */
    private readonly countOf: (channel: string) => Promise<number>,
  ) {
    client.on('message', (channel: string, message: string) => {
      if (channel.startsWith(this.name)) this.#hear(message);
    });
    client.on('ready', () => void this.#subscribe());
    client.on('close', () => {
      this.#isLive = false;
    });
    if (client.status === 'ready') void this.#subscribe();
  }

  /** Whether a message sent now would be heard; a waiter looks more often where it would not. */
  get isSubscribed(): boolean {
    return this.#isLive;
  }

  /** Where grants are announced; nowhere if this process cannot hear. */
  get address(): string {
    if (this.#isRefused) return '';
    return this.#isLive && this.#isCounted ? this.name + COUNTED_SUFFIX : this.name;
  }

  /**
   * Whoever looks has it made sure now and then: a connection that died in silence has to be found out. To subscribe again changes
   * nothing; and in a cluster only that takes the way on which messages come, unlike PING.
   */
  verify(now: number): void {
    if (!this.#isLive || now - this.#verifiedAt < VERIFY_MS) return;
    this.#verifiedAt = now;
    void this.#subscribe();
  }

  async #subscribe(): Promise<void> {
    const stopWatching = startWatchdog(OPERATION_TIMEOUT_MS, () => this.client.disconnect(true));
    try {
      await this.client.subscribe(this.name, this.name + COUNTED_SUFFIX);
      // Each time: this connection may have been left with a replica, where a message from the master is not counted.
      this.#isCounted = (await this.countOf(this.name + COUNTED_SUFFIX)) > 0;
      this.#isLive = true;
      this.#isRefused = false;
      this.#verifiedAt = systemClock.mono();
      this.listener.onSubscribed();
    } catch (error) {
      if (String(error).includes('NOPERM')) {
        this.#isRefused = true;
        this.listener.onSubscribeDenied(error);
      } else if (this.client.status === 'ready') {
        // A cut connection comes back, and then it is tried again; this one is not cut.
        setTimeout(() => void this.#subscribe(), REPEAT_MS).unref();
      }
    } finally {
      stopWatching();
    }
  }

  #hear(message: string): void {
    const [, grantee] = GRANTED.exec(message) ?? [];
    if (grantee !== undefined) this.listener.onWake(grantee, 0);
    const [, inMs, sleeper] = LOOK.exec(message) ?? [];
    if (sleeper !== undefined) this.listener.onWake(sleeper, Number(inMs));
  }
}
