/** The default `operationTimeout`, which the workers use. The harness cannot import it: its build has no `lib/core`. */
export const OPERATION_TIMEOUT_MS = 2_000;
