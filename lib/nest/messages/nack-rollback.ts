/*
 * `try { store(); ack(); } catch { nack(); }` returns normally, so it would commit half of its work, and then get the
 * event again. The handler's own transaction therefore rolls back if its event is nacked or rejected inside it.
 *
 * The handler's call still ends with its own result or error. A new error would reach the application's filters, which
 * would settle the message a second time, and RabbitMQ would then close the channel.
 *
 * A rollback that looks like a success must not lose work that does not come again. So these transactions still commit:
 * one that a service has begun, whose caller may then ack other events, one that itself acks another message, and that
 * of a request.
 *
 * MongoDB repeats a transaction after a transient error. The repeat would settle the message a second time, so it is
 * refused if the broker has the message back. A service then fails, because its caller must not see a success.
 */

import { Logger } from '@nestjs/common';
import { systemClock } from '../../core/time/clock.js';
import { LogLimiter } from '../../core/warnings/log-limiter.js';
import type { BrokerMessage } from './broker-message.js';

const limiter = new LogLimiter<string>(systemClock, () => undefined);

/** Ends one transaction without a COMMIT if its message has been returned to RabbitMQ. */
export class NackRollback {
  /** Whether this class has ended the transaction. Its error cannot tell that, because a client may wrap it. */
  isAbandoned = false;
  #hasNackedOwnMessage = false;
  #hasAckedOtherMessage = false;
  #lastRun: Promise<unknown> | undefined;

  /**
   * @param message is set only if the method is the handler of that message
   * @param outer belongs to the transaction of the method's caller, which is on another database
   */
  constructor(
    private readonly method: string,
    private readonly message: BrokerMessage | undefined,
    private readonly outer: NackRollback | undefined,
  ) {}

  /** Records that code in the transaction has nacked or rejected the message that it is handling. */
  onOwnNack(): void {
    this.#hasNackedOwnMessage = true;
    this.outer?.onOwnNack();
  }

  /** Records that code in the transaction has acked a message other than the one that it is handling. */
  onOtherAck(): void {
    this.#hasAckedOtherMessage = true;
    this.outer?.onOtherAck();
  }

  /** Runs the method in one attempt of the transaction, and rejects if that attempt must not commit. */
  async runAttempt(runMethod: () => Promise<unknown>): Promise<unknown> {
    const isTakenBack = this.#hasNackedOwnMessage || this.message?.isTakenBack?.();
    if (this.#lastRun && isTakenBack) throw this.#abandon();

    this.#hasAckedOtherMessage = false;
    this.#lastRun = runMethod();
    const result = await this.#lastRun;

    if (this.#mustRollBack()) throw this.#abandon();
    return result;
  }

  /** Decides how the call ends after its transaction has failed with `error`. */
  async recover(error: unknown): Promise<unknown> {
    if (!this.isAbandoned) throw error;
    // This rethrows the method's own error.
    const result = await this.#lastRun;

    // The sender of a request gets the result, which reports a failure only if the handler has nacked the request.
    const keepsResult = this.#isEventHandler() || (this.message !== undefined && this.#hasNackedOwnMessage);
    if (!keepsResult) throw error;

    this.#warn();
    return result;
  }

  #mustRollBack(): boolean {
    return this.#isEventHandler() && this.#hasNackedOwnMessage && !this.#hasAckedOtherMessage;
  }

  #isEventHandler(): boolean {
    return this.message?.expectsReply === false;
  }

  #abandon(): Error {
    this.isAbandoned = true;
    return new Error(
      `${this.#describe()} Let the errors of queries propagate, and nack in the handler or in a filter.`,
    );
  }

  #warn(): void {
    if (!limiter.admit(this.method, this.method)) return;

    new Logger('nestjs-locked').warn(
      `${this.#describe()} That is right for a nack in a catch block. If the handler must keep what it stores ` +
        'before another nack, such as a count of attempts, make that nack in afterCommit(). This warning is logged at most once a minute.',
    );
  }

  #describe(): string {
    return `The transaction of ${this.method} was rolled back, because its message has been returned to RabbitMQ.`;
  }
}
