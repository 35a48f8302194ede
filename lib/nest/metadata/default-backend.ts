/** Name of the backend that is used when no name is given. Its injection token is the `LockService` class. */
export const DEFAULT_BACKEND = 'default';
