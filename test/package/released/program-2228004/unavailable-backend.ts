import { type LockBackend, LockBackendError } from 'nestjs-locked/core';

/** A backend during an outage. */
export function createUnavailableBackend(): LockBackend {
  return {
    ...{ name: 'unavailable', waits: false, maxTurns: 1 },
    async acquire() {
      throw new LockBackendError('The backend is down.', { outcome: 'not-applied', transient: true });
    },
    abandon: async () => undefined,
    ping: async () => undefined,
  };
}
