/*
 * RabbitMQ closes a channel on which a message is settled (acked, nacked or rejected) twice. Both the application and
 * this package settle messages, so every settlement on a manual-ack channel goes through a ChannelTracker:
 *
 * - This package settles a message only if the application has not.
 * - After this package has settled a message, the application's settlement of that message is ignored.
 * - All other calls of the application reach the channel unchanged.
 */

import type { Settlement } from './broker-message.js';

export interface AmqpMessage {
  readonly fields: { readonly deliveryTag: number };
  readonly properties: { readonly replyTo?: unknown };
}

/** The part of an amqplib channel that is used here. */
export interface AmqpChannel {
  ack(message: AmqpMessage, allUpTo?: boolean): unknown;
  nack(message: AmqpMessage, allUpTo?: boolean, requeue?: boolean): unknown;
  reject(message: AmqpMessage, requeue?: boolean): unknown;
  ackAll(): unknown;
  nackAll(requeue?: boolean): unknown;
  recover(): unknown;
  once(event: 'close', listener: () => void): unknown;
}

type SettleOne = (message: AmqpMessage, ...options: unknown[]) => unknown;

/** Tracks the unsettled messages of one manual-ack channel. */
export class ChannelTracker {
  /** By delivery tag, in ascending order. */
  readonly #unsettled = new Map<number, AmqpMessage>();
  /** Keyed by `fields`, so that a shallow copy of a message is recognised too. */
  readonly #settledHere = new WeakSet<object>();
  readonly #closeListeners = new Set<() => void>();
  #isClosed = false;

  constructor(private readonly channel: AmqpChannel) {
    for (const method of ['ack', 'nack', 'reject'] as const) {
      const send = (channel[method] as SettleOne).bind(channel);
      channel[method] = (message: AmqpMessage, ...options: unknown[]) =>
        this.#forward(message, method !== 'reject' && Boolean(options[0]), (target) => send(target, ...options));
    }
    for (const method of ['ackAll', 'nackAll', 'recover'] as const) {
      const send = (channel[method] as (...options: unknown[]) => unknown).bind(channel);
      channel[method] = (...options: unknown[]) => {
        this.#unsettled.clear();
        return send(...options);
      };
    }
    channel.once('close', () => {
      this.#isClosed = true;
      for (const listener of this.#closeListeners) listener();
    });
  }

  add(message: AmqpMessage): void {
    this.#unsettled.set(message.fields.deliveryTag, message);
  }

  /** Whether the message is, or will be, back in its queue unless a handler settles it. */
  canRedeliver({ fields }: AmqpMessage): boolean {
    return this.#unsettled.has(fields.deliveryTag) || this.#settledHere.has(fields);
  }

  /**
   * Calls `listener` when the broker takes back the message: immediately if this package has settled it, otherwise when
   * the channel closes.
   *
   * @returns a function that removes the listener
   */
  onTakenBack(message: AmqpMessage, listener: () => void): () => void {
    if (this.#isClosed || this.#settledHere.has(message.fields)) listener();
    else this.#closeListeners.add(listener);
    return () => this.#closeListeners.delete(listener);
  }

  /** @returns `false` if the message was already settled, or if the channel is closed and has thereby requeued it */
  settle(message: AmqpMessage, settlement: Settlement): boolean {
    if (this.#isClosed || !this.#unsettled.has(message.fields.deliveryTag)) return false;
    try {
      if (settlement === 'ack') this.channel.ack(message);
      else this.channel.nack(message, false, settlement === 'requeue');
    } catch (error) {
      // amqplib throws this while the channel is closing.
      if ((error as Error).name === 'IllegalOperationError') return false;
      throw error;
    }
    this.#settledHere.add(message.fields);
    return true;
  }

  /**
   * The broker also rejects an `allUpTo` settlement if its own delivery tag is already settled. Such a call still has to
   * cover the earlier messages, so it is sent for the latest of them.
   */
  #forward(message: AmqpMessage, allUpTo: boolean, send: (target: AmqpMessage) => unknown): unknown {
    const { deliveryTag } = message.fields;
    const covered = allUpTo ? [...this.#unsettled.keys()].filter((tag) => tag <= deliveryTag) : [deliveryTag];
    const target = this.#settledHere.has(message.fields) ? this.#unsettled.get(covered.at(-1) ?? deliveryTag) : message;
    if (!target) return undefined;
    const result = send(target);
    for (const tag of covered) this.#unsettled.delete(tag);
    return result;
  }
}
