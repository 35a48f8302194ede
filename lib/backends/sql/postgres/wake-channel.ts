import { randomUUID } from 'node:crypto';
import { type ClockTimer, systemClock } from '../../../core/time/clock.js';
import { exponentialDelay, jittered } from '../../../core/time/retry.js';
import { startWatchdog } from '../../../core/time/watchdog.js';
import type { Listener } from '../table/lock-table.js';
import { WakeRegistry } from '../waiting/wake-registry.js';
import type { PgClient } from './postgres.pool.js';

/** How long the connection stays open after the last waiter leaves. A contended key usually has a new waiter soon. */
const LINGER_MS = 10_000;
/** How often a probe is sent. It detects a silently dropped connection, and a pooler that discards notifications. */
const PROBE_INTERVAL_MS = 10_000;
/** How long a probe may take to arrive after the server has accepted it. */
const PROBE_TIMEOUT_MS = 1_000;
/** The channel gives up after this many consecutive connections that respond, but receive no probe. */
const MAX_SILENT_CONNECTIONS = 3;
const INITIAL_RETRY_MS = 250;
const MAX_RETRY_MS = 10_000;

export interface WakeChannelSettings {
  /** The channel that all processes share. */
  readonly channel: string;
  /** The channel of this process, for handoffs and probes. */
  readonly ownChannel: string;
  /** Creates a dedicated, unconnected client. If this is `undefined`, the channel never listens. */
  readonly createClient: (() => PgClient) | undefined;
  /** Called if connecting or LISTEN fails. */
  readonly onConnectError?: ((error: unknown) => void) | undefined;
  /** Called once, if the channel stops trying because notifications never arrive. */
  readonly onGiveUp?: (() => void) | undefined;
  /** Sends a notification on `ownChannel`, over another connection. */
  readonly notify: (payload: string) => Promise<unknown>;
}

/**
 * Wakes this process's waiters when another process releases a key, using LISTEN and NOTIFY.
 *
 * All waiters share one connection, which is opened for the first waiter and closed some time after the last waiter
 * leaves. The channel reports `isListening` only after it has received a probe, which is a notification that it sends
 * to itself. Until then, and after any failure, waiters poll while the channel reconnects with backoff.
 *
 * A pooler in transaction mode accepts LISTEN, but runs it on a server connection that it then lends to other clients.
 * Every attempt could leave a subscription there, so the channel gives up after a few attempts.
 */
export class WakeChannel {
  readonly channel: string;
  readonly #wakes = new WakeRegistry<string>();
  #client: PgClient | undefined;
  #isListening = false;
  #eventCount = 0;
  /** When the last probe was received, in monotonic ms. */
  #verifiedAt = -Infinity;
  /** The earliest time for the next connection attempt, in monotonic ms. */
  #retryAt = -Infinity;
  #failures = 0;
  #silentConnections = 0;
  #retryTimer: ClockTimer | undefined;
  #probeTimer: ClockTimer | undefined;
  #lingerTimer: ClockTimer | undefined;
  /** The probe that is in flight. */
  #probe: { readonly payload: string; readonly onReceived: () => void } | undefined;

  constructor(private readonly settings: WakeChannelSettings) {
    this.channel = settings.channel;
  }

  /** Grows with each notification. That includes the probe with which a new connection starts to listen. */
  get eventCount(): number {
    return this.#eventCount;
  }

  /** Whether the channel has been listening, and has received nothing, since it had this {@link eventCount}. */
  isSilentSince(eventCount: number): boolean {
    return this.#isListening && eventCount === this.#eventCount;
  }

  /** Calls `wake` for each notification whose payload starts with `name`, and passes it the rest of the payload. */
  listen(name: string, wake: (detail?: string) => void): Listener {
    const remove = this.#wakes.add(name, wake);
    this.#ensureListening();
    const isListening = (): boolean => this.#isListening;
    return {
      get isListening() {
        return isListening();
      },
      close: () => {
        remove();
        if (!this.#wakes.isEmpty) return;
        this.#lingerTimer?.cancel();
        this.#lingerTimer = systemClock.setTimer(() => {
          this.#disconnect();
        }, LINGER_MS);
      },
    };
  }

  /** Stops listening and wakes all waiters. */
  close(): void {
    this.#disconnect();
    this.#wakes.wakeAll();
  }

  /** Called while there are waiters. Connects, schedules a reconnect, or sends a probe if one is due. */
  #ensureListening(): void {
    this.#lingerTimer?.cancel();
    if (!this.settings.createClient || this.#silentConnections >= MAX_SILENT_CONNECTIONS) return;
    const now = systemClock.mono();
    const isProbeDue = this.#isListening && now - this.#verifiedAt >= PROBE_INTERVAL_MS;

    if (this.#client) {
      if (isProbeDue) void this.#verify(this.#client);
    } else if (now >= this.#retryAt) {
      void this.#connect();
    } else {
      this.#retryTimer ??= systemClock.setTimer(() => {
        this.#retryTimer = undefined;
        if (!this.#wakes.isEmpty) this.#ensureListening();
      }, this.#retryAt - now);
    }
  }

  async #connect(): Promise<void> {
    let client: PgClient | undefined;
    try {
      client = this.settings.createClient?.();
      if (!client) return;
      this.#client = client;
      this.#attachListeners(client);
      await client.connect();
      client.unref();
      await client.query(`LISTEN "${this.channel}"; LISTEN "${this.settings.ownChannel}"`);
    } catch (error) {
      // Waiters poll in the meantime. If the server is unavailable, their own statements report the error.
      this.settings.onConnectError?.(error);
      this.#handleFailure(client);
      return;
    }

    await this.#verify(client);
  }

  #attachListeners(client: PgClient): void {
    const onLost = (): void => {
      this.#handleFailure(client);
    };

    client.on('error', onLost);
    client.on('end', onLost);
    client.on('notification', ({ payload = '' }) => {
      if (this.#client !== client) return;
      this.#eventCount++;

      if (payload === this.#probe?.payload) {
        this.#probe.onReceived();
        return;
      }

      const [name = ''] = payload.split(' ', 1);
      this.#wakes.wake(name, payload.slice(name.length + 1) || undefined);
    });
  }

  async #verify(client: PgClient): Promise<void> {
    if (this.#probe || this.#client !== client) return;
    const outcome = await this.#sendProbe();
    if (outcome === 'lost' && !this.#isListening && this.#client === client) await this.#unlisten(client);
    if (this.#client !== client) return;
    this.#probe = undefined;

    if (outcome !== 'received') {
      this.#handleFailure(client);
      return;
    }

    this.#failures = this.#silentConnections = 0;
    this.#verifiedAt = systemClock.mono();

    if (!this.#isListening) {
      this.#isListening = true;
      // Notifications sent before now may have been missed, so all waiters must check their keys.
      this.#wakes.wakeAll();
    }

    this.#probeTimer?.cancel();
    this.#probeTimer = systemClock.setTimer(() => {
      if (!this.#wakes.isEmpty) this.#ensureListening();
    }, PROBE_INTERVAL_MS);
  }

  /** Sends a probe. It is `lost` if the server accepted it, but it did not arrive before the timeout. */
  #sendProbe(): Promise<'received' | 'lost' | 'unsent'> {
    const payload = randomUUID();
    return new Promise((resolve) => {
      this.#probe = { payload, onReceived: () => resolve('received') };
      this.settings.notify(payload).then(
        () => startWatchdog(PROBE_TIMEOUT_MS, () => resolve('lost')),
        () => resolve('unsent'),
      );
    });
  }

  /**
   * Undoes LISTEN on a new connection that has not received its probe. PgBouncer prefers the server connection that was
   * used last, so this often reaches the one that is listening.
   */
  async #unlisten(client: PgClient): Promise<void> {
    try {
      await client.query(`UNLISTEN "${this.channel}"; UNLISTEN "${this.settings.ownChannel}"`);
    } catch {
      // The connection is broken, which explains the lost probe. Another connection may work.
      return;
    }

    if (++this.#silentConnections === MAX_SILENT_CONNECTIONS) this.settings.onGiveUp?.();
  }

  /**
   * Handles a failed connect, a dropped connection or a failed probe. Waiters poll until a new connection is verified.
   */
  #handleFailure(client: PgClient | undefined): void {
    if (this.#client !== client) return;
    const wasListening = this.#isListening;
    this.#disconnect();
    this.#retryAt = systemClock.mono() + jittered(exponentialDelay(this.#failures++, INITIAL_RETRY_MS, MAX_RETRY_MS));
    // Wake the waiters that rely on notifications. If the channel was not listening, they are already polling.
    if (wasListening) this.#wakes.wakeAll();
    if (!this.#wakes.isEmpty) this.#ensureListening();
  }

  #disconnect(): void {
    for (const timer of [this.#retryTimer, this.#probeTimer, this.#lingerTimer]) timer?.cancel();
    this.#retryTimer = this.#probe = undefined;
    this.#isListening = false;
    const client = this.#client;
    this.#client = undefined;
    // Not awaited: the connection does not keep the process alive, and a dead connection would never respond.
    client?.end().catch(() => undefined);
  }
}
