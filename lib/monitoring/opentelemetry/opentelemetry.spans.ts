/*
 * Each call gets a span for its wait and, if it acquires a lease, a span for its hold. Both are children of the span
 * that was active when the call began, and the hold span is active while the callback runs.
 */

import { type Attributes, context, type Span, SpanStatusCode, trace, type Tracer } from '@opentelemetry/api';
import { isLockError, type LostReason } from '../../core/contract/errors.js';
import type { CallEvent } from '../../core/diagnostics/channel.js';
import type { CallObserver, LockerObserver } from '../../core/diagnostics/observed-call.js';
import { isRoutineRefusal, toLockLabels } from '../labels.js';

export function traceCalls(tracer: Tracer, commonAttributes: Attributes): LockerObserver['onCall'] {
  return ({ name, backend, label }, { role, mode, method, queuedMs }) => {
    // A leader's term can last for weeks. Its span would put all the leader's work into one endless trace.
    if (role === 'leader') return undefined;
    return new CallSpans(tracer, label, queuedMs, {
      ...commonAttributes,
      'lock.label': toLockLabels(name, { label }).lock,
      'lock.role': role ?? 'call',
      'lock.mode': mode,
      'lock.backend.name': name,
      'lock.backend.type': backend,
      ...(method !== undefined && { 'code.function.name': method }),
    });
  };
}

class CallSpans implements CallObserver {
  readonly #parent = context.active();
  readonly #wait: Span;
  #hold: Span | undefined;

  constructor(
    private readonly tracer: Tracer,
    private readonly label: string,
    queuedMs: number | undefined,
    private readonly attributes: Attributes,
  ) {
    const start = queuedMs === undefined ? {} : { startTime: new Date(Date.now() - queuedMs) };
    this.#wait = tracer.startSpan(this.#getName('wait'), { attributes, ...start }, this.#parent);
  }

  onWaitEnded({ outcome, code, role }: CallEvent): void {
    this.#wait.setAttributes({ 'lock.outcome': outcome, ...(code !== undefined && { 'lock.code': code }) });

    // A caller with `wait: 0` expects that the key may be busy.
    if (code !== undefined && code !== 'LOCK_BUSY' && !isRoutineRefusal(role ?? 'call', code)) {
      markFailed(this.#wait, code);
    }

    this.#wait.end();
  }

  onHoldStarted(tokens: readonly bigint[]): void {
    const attributes = { ...this.attributes, 'lock.tokens': tokens.map(String) };
    // Without a parent, as in a scheduled job, the two spans are in separate traces.
    const links = trace.getSpanContext(this.#parent) ? [] : [{ context: this.#wait.spanContext() }];
    this.#hold = this.tracer.startSpan(this.#getName('hold'), { attributes, links }, this.#parent);
  }

  runWork(work: () => unknown): unknown {
    return this.#hold ? context.with(trace.setSpan(context.active(), this.#hold), work) : work();
  }

  onBatchStarted(size: number): void {
    this.#hold?.setAttribute('lock.batch.size', size);
  }

  onWorkFailed(error: unknown): void {
    if (!this.#hold) return;

    // The message and the stack of a lock error contain its key, which may be personal data.
    if (isLockError(error)) {
      markFailed(this.#hold, error.code);
      return;
    }

    // An error from another realm, such as Node's own errors under Jest, is not an instance of this realm's Error.
    const { name, message } = Object(error) as Partial<Error>;
    const isError = typeof name === 'string' && typeof message === 'string';
    this.#hold.recordException(isError ? (error as Error) : String(error));
    markFailed(this.#hold, isError ? name : '_OTHER', isError ? message : String(error));
  }

  onLeaseLost(reason: LostReason): void {
    if (!this.#hold) return;
    this.#hold.setAttribute('lock.lost.reason', reason);
    markFailed(this.#hold, 'LOCK_LOST');
  }

  onHoldEnded(_heldMs: number, isUnused: boolean): void {
    if (isUnused) this.#hold?.setAttribute('lock.unused', true);
    this.#hold?.end();
  }

  #getName(phase: 'wait' | 'hold'): string {
    return this.label === '' ? `lock ${phase}` : `lock ${phase} ${this.label}`;
  }
}

function markFailed(span: Span, type: string, message = type): void {
  span.setAttribute('error.type', type);
  span.setStatus({ code: SpanStatusCode.ERROR, message });
}
