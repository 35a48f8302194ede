/*
 * A message whose handler did not run must be processed later or returned to its broker.
 *
 * If the broker can redeliver the message, the call waits as usual. A refusal first passes through the application's
 * interceptors and filters, which may settle the message themselves. If the message is still unsettled a moment later,
 * the Delivery settles it. An event that the broker cannot redeliver waits in the backlog instead.
 *
 * Once a handler or an `onBusy` function has started, the message belongs to the application.
 */

import type { ArgumentsHost, ExecutionContext } from '@nestjs/common';
import { finalize, type Observable, of, throwError } from 'rxjs';
import { handleBusy } from '../../core/call-outcome.js';
import { LockAbortedError, LockBusyError, LockTimeoutError } from '../../core/contract/errors.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { Settings } from '../../core/contract/options.js';
import { lockChannels } from '../../core/diagnostics/channel.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import { isEventHandler } from '../decorators/handler.kind.js';
import { getLockerOptions } from '../module/locker.registry.js';
import { getBacklog } from './backlog.js';
import type { BrokerMessage, Settlement } from './broker-message.js';
import { findKafkaMessage } from './kafka.js';
import { describeSource, type HandlerSource, isPermanent, type LockAttempt } from './lock-attempt.js';
import { getMessageLog, type MessageOutcome } from './message.log.js';
import { findRabbitMessage } from './rabbitmq.js';

/** The back-off before a redelivery. It is also the time that a filter has to settle the message itself. */
const SETTLE_DELAY_MS = 1_000;

/** If several handlers were refused the same message, the first settlement in this list applies. */
const PRECEDENCE: readonly Settlement[] = ['requeue', 'reject', 'ack'];

type Callback = (held: Lease | LeaseSet) => unknown;

/** One call of a locked handler. */
export interface HandlerCall extends HandlerSource {
  /** Whether the decorator sets `wait` or `onBusy`. */
  readonly limitsWait: boolean;
  resolveKeys(): string | readonly string[];
  /** Runs the handler. */
  readonly body: Callback;
  /** Adds the transaction, which begins under the lock and can fail before the handler starts. */
  wrap?(callback: Callback): Callback;
}

interface Refusal {
  readonly source: HandlerSource;
  readonly error: unknown;
  readonly settlement: Settlement;
}

/** By the RPC context of a broker message, which all of its handlers share, or else by the ExecutionContext. */
const deliveries = new WeakMap<object, Delivery>();

/** Returns `undefined` unless the context is an event, or a request over RabbitMQ or Kafka. */
export function getDelivery(context: ExecutionContext): Delivery | undefined {
  if (context.getType() !== 'rpc') return undefined;
  const rpcContext = getRpcContext(context);
  const known = deliveries.get(rpcContext) ?? deliveries.get(context);
  if (known) return known;
  const message = findRabbitMessage(rpcContext) ?? findKafkaMessage(rpcContext);
  const isEvent = isEventHandler(context.getHandler()) || message?.expectsReply === false;
  if (!message && !isEvent) return undefined;
  const delivery = new Delivery(message, isEvent);
  deliveries.set(message ? rpcContext : context, delivery);
  return delivery;
}

/** Returns the Delivery of a RabbitMQ or Kafka message, for an exception filter. */
export function findBrokerDelivery(host: ArgumentsHost): Delivery | undefined {
  return deliveries.get(getRpcContext(host));
}

function getRpcContext(host: ArgumentsHost): object {
  return Object(host.switchToRpc().getContext<unknown>()) as object;
}

/** One delivery of a message to this process. */
export class Delivery {
  /** By handler name. */
  readonly #refusals = new Map<string, Refusal>();
  #activeInterceptors = 0;
  #belongsToApplication = false;
  /** Whether the broker could redeliver the message when a handler was last refused. A filter may settle it after that. */
  #couldRedeliver = false;
  #settleTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly message: BrokerMessage | undefined,
    private readonly isEvent: boolean,
  ) {}

  /** Whether this is a refused event. Those are counted in the message log, and not logged one by one. */
  get isRefusedEvent(): boolean {
    return this.isEvent && this.#refusals.size > 0;
  }

  /**
   * Follows the result of one of this package's interceptors. A refusal is final only when the outermost one has ended,
   * because an interceptor of the application may retry the handler.
   */
  track(result: Observable<unknown>): Observable<unknown> {
    this.#activeInterceptors++;
    clearTimeout(this.#settleTimer);
    return result.pipe(
      finalize(() => {
        if (--this.#activeInterceptors === 0) this.#finish();
      }),
    );
  }

  /** Runs a locked handler for this message. */
  async run(call: HandlerCall): Promise<unknown> {
    this.#refusals.delete(call.handler);
    const progress = { hasKeys: false, hasStarted: false };
    try {
      const keys = call.resolveKeys();
      const storeKeys = [keys].flat().map((key) => toStoreKey(call.settings.namespace, key));
      progress.hasKeys = true;
      return await this.#acquire(call.limitsWait, {
        handler: call.handler,
        locker: call.locker,
        settings: { ...call.settings, onBusy: 'throw' },
        storeKeys,
        run: (settings, onStart) => {
          const start: Callback = (held) => {
            onStart();
            progress.hasStarted = this.#belongsToApplication = true;
            return call.body(held);
          };
          return call.locker.run(keys, settings, call.wrap?.(start) ?? start);
        },
      });
    } catch (error) {
      if (progress.hasStarted) throw error;
      const isBusy = error instanceof LockBusyError || error instanceof LockTimeoutError;
      const onBusy = isBusy ? call.settings.onBusy : 'throw';
      if (typeof onBusy === 'function') this.#belongsToApplication = true;
      // The sender of a request receives the error as its reply, so the request must not be delivered again.
      else if (onBusy === 'skip' || !this.isEvent) this.#refuse(call, error, 'ack');
      else this.#refuse(call, error, !progress.hasKeys || isPermanent(error) ? 'reject' : 'requeue');
      return await handleBusy(error, call.settings);
    }
  }

  /**
   * Called when the application's filters have left a lock error to this package.
   *
   * @returns the result for Kafka, if it must differ from the usual error reply
   */
  onUnhandledError(error: unknown): Observable<unknown> | undefined {
    const refusals = [...this.#refusals.values()].filter(({ settlement }) => settlement !== 'ack');
    if (!this.message?.redeliversOnError || refusals.length === 0) return undefined;
    const isDropped = refusals.every(({ settlement }) => settlement === 'reject');
    for (const refusal of refusals) report(refusal, isDropped ? 'dropped' : 'requeued');
    // An error would make kafkajs retry an invalid message forever, which blocks its partition.
    if (isDropped) return of(undefined);
    // kafkajs rejoins its group only if it receives the error of the failed heartbeat.
    return error instanceof LockAbortedError ? throwError(() => error.cause) : undefined;
  }

  #refuse(source: HandlerSource, error: unknown, settlement: Settlement): void {
    this.#couldRedeliver = this.message?.canRedeliver === true;
    this.#refusals.set(source.handler, { source, error, settlement });
  }

  #acquire(limitsWait: boolean, attempt: LockAttempt): Promise<unknown> {
    const { locker, settings } = attempt;
    if (this.message?.canRedeliver) return retainWhileWaiting(this.message, attempt);
    if (!this.isEvent || settings.waitMs === 0) return attempt.run(settings, () => undefined);
    const isLimited = limitsWait || getLockerOptions(locker).wait !== undefined;
    return getBacklog(locker).run(attempt, isLimited ? settings.waitMs : Infinity);
  }

  #finish(): void {
    const refusals = [...this.#refusals.values()];
    const settlement = PRECEDENCE.find((candidate) => refusals.some((refusal) => refusal.settlement === candidate));
    const { message } = this;
    if (settlement === undefined || message?.redeliversOnError) return;
    const reportAll = (outcome: MessageOutcome): void => {
      for (const refusal of refusals) if (refusal.settlement !== 'ack') report(refusal, outcome);
    };
    if (!message || !this.#couldRedeliver || this.#belongsToApplication) {
      reportAll('dropped');
      return;
    }
    const isSkipped = this.isEvent && settlement === 'ack';
    const settle = (): void => {
      if (message.settle(settlement)) reportAll(settlement === 'reject' ? 'rejected' : 'requeued');
    };
    // If the process exits first, the channel closes and the broker requeues the message.
    this.#settleTimer = setTimeout(settle, isSkipped ? 0 : SETTLE_DELAY_MS).unref();
  }
}

/** Stops waiting if the broker reassigns the message, because two consumers would otherwise process it. */
async function retainWhileWaiting(message: BrokerMessage, attempt: LockAttempt): Promise<unknown> {
  const reassigned = new AbortController();
  const stopRetaining = message.retain((cause) => reassigned.abort(cause));
  const { settings } = attempt;
  const signal = settings.signal ? AbortSignal.any([settings.signal, reassigned.signal]) : reassigned.signal;
  try {
    return await attempt.run({ ...settings, signal }, () => {
      stopRetaining();
      // The signal no longer ends a call that has its lock, for example while it begins a transaction.
      if (reassigned.signal.aborted) throw new LockAbortedError({ cause: reassigned.signal.reason });
    });
  } finally {
    stopRetaining();
  }
}

function report({ source, error }: Refusal, outcome: MessageOutcome): void {
  getMessageLog(source.locker).add(source.handler, outcome, error);
  if (outcome === 'requeued') return;
  lockChannels.dropped.publish({ ...describeSource(source), handler: source.handler, error });
}
