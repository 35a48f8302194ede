/** Name of the store that `LockService` itself stands for. */
export const DEFAULT_BACKEND = 'default';
