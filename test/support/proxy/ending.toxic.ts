import { inBothDirections, type Toxic } from './toxic.js';

/**
 * Discards all data, and closes the connection `ms` after the toxic was added or the connection was opened, whichever
 * is later. With 0, the connection stays open until the toxic is removed.
 */
export function timeout({ ms }: { readonly ms: number }): Toxic {
  return inBothDirections(() => ({
    begin: (now) => (ms > 0 ? [{ at: now + ms, end: 'close' }] : []),
    transform: () => [],
    // The stream cannot continue, because the discarded data would be missing.
    end: (at) => [{ at, end: 'close' }],
  }));
}

/** Forwards nothing, and resets the connection `ms` after the first packet arrives. */
export function resetPeer({ ms = 0 }: { readonly ms?: number } = {}): Toxic {
  return inBothDirections(() => {
    let isTriggered = false;
    return {
      transform: ({ at }) => {
        if (isTriggered) return [];
        isTriggered = true;
        return [{ at: at + ms, end: 'cut' }];
      },
    };
  });
}
