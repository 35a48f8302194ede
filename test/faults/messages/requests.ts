import type { ClientProxy } from '@nestjs/microservices';
import { pollUntil } from '../../support/timing/poll-until.js';
import type { Order } from './fleet.js';

/** The reply to a request whose Observable has failed. */
export const DECLINED = { error: expect.objectContaining({ message: 'The payment was declined.' }) };

/** Sends requests through a NestJS client, and records their replies. */
export class Requests {
  /** The value or the error, by the ID of the message. */
  readonly #replies: Record<number, unknown> = {};

  constructor(
    private readonly client: Pick<ClientProxy, 'send'>,
    private readonly pattern: string,
  ) {}

  /** @param toPacket wraps a message, for example to choose its partition */
  send(messages: readonly Order[], toPacket = (message: Order): object => message): void {
    for (const message of messages) {
      const reply = this.client.send<unknown>(this.pattern, toPacket(message));
      reply.subscribe({
        next: (value) => (this.#replies[message.id] = value),
        error: (error: unknown) => (this.#replies[message.id] = { error }),
      });
    }
  }

  /** Waits for as many replies as are expected, and compares them. */
  async expectReplies(expected: Record<number, unknown>): Promise<void> {
    const count = Object.keys(expected).length;
    await pollUntil(`${count} replies`, () => Promise.resolve(Object.keys(this.#replies).length >= count), 60_000);
    expect(this.#replies).toEqual(expected);
  }
}
