import type { LockBackend } from 'nestjs-locked/core';

/** Options that survive a stall of 2 s. The default does not, because a step of a request gets only a share of it. */
export const GENEROUS_TIMEOUTS = { operationTimeout: 10_000 } as const;

export interface Timeouts {
  readonly operationTimeout?: number | undefined;
}

/** Whether the current spec is an integration spec that is not about time. jest/environment.mjs sets the variable. */
export const HAS_GENEROUS_TIMEOUTS = Boolean(process.env['LOCKED_GENEROUS_TIMEOUTS']);

/** The options of the shared helpers in the current spec. Fault specs and timing specs keep the library's defaults. */
export const SPEC_TIMEOUTS: Timeouts = HAS_GENEROUS_TIMEOUTS ? GENEROUS_TIMEOUTS : {};

/** Applies {@link SPEC_TIMEOUTS} to a backend that a spec uses without a Locker. */
export function withSpecTimeouts(backend: LockBackend): LockBackend {
  if (SPEC_TIMEOUTS.operationTimeout !== undefined) backend.setOperationTimeout?.(SPEC_TIMEOUTS.operationTimeout);
  return backend;
}
