import type { Command } from './commands.js';

/** A minimal failing case that the model has found. These cases are replayed before the random runs. */
export interface Found {
  readonly what: string;
  /** The seed for the network delays, which determine the order of messages, and for the core's jitter. */
  readonly order: number;
  readonly commands: readonly Command[];
}

export const FOUND: readonly Found[] = [
  {
    what: 'a grant from a retried request was renewed too late, because the renewal was timed from the retry',
    order: 962722624,
    commands: [
      { do: 'fault', at: 0, of: 'acquire', fate: 'failsApplied', ms: 1 },
      { do: 'acquire', at: 0, key: 'a', wish: { lease: 150, wait: 6_000 } },
      { do: 'advance', ms: 119 },
      { do: 'using', at: 0, key: 'a', wish: { lease: 150, wait: 0 }, workMs: 1 },
      { do: 'jump', at: 0, ms: 3_600_000 },
      { do: 'cut', at: 0, ms: 1 },
    ],
  },
  {
    what: 'a wait that timed out behind a local holder was reported as an unresponsive backend',
    order: 11,
    commands: [
      { do: 'acquire', at: 1, key: 'a', wish: { lease: 150, wait: 0, maxHold: 60 } },
      { do: 'advance', ms: 8 },
      { do: 'using', at: 0, key: 'a', wish: { lease: 150, wait: 0 }, workMs: 1 },
      { do: 'acquire', at: 1, key: 'a', wish: { lease: 150, wait: 5 } },
      { do: 'advance', ms: 54 },
      { do: 'using', at: 0, key: 'a', wish: { lease: 150, wait: 0 }, workMs: 1 },
      { do: 'advance', ms: 1 },
    ],
  },
  {
    what: 'the model expected a waiter behind a caller with a long lease to poll at its own renewal interval',
    order: 0,
    commands: [
      { do: 'fault', at: 2, of: 'freed', fate: 'replyLost', ms: 1 },
      { do: 'using', at: 0, key: 'a', wish: { lease: 20_000, wait: 0 }, workMs: 1 },
      { do: 'acquire', at: 2, key: 'a', wish: { lease: 20_000, wait: 6_000 } },
      { do: 'using', at: 2, key: 'a', wish: { lease: 150, wait: 6_000 }, workMs: 1 },
      { do: 'using', at: 0, key: 'a', wish: { lease: 150, wait: 0 }, workMs: 1 },
      { do: 'advance', ms: 0 },
      { do: 'fault', at: 0, of: 'acquire', fate: 'replyLost', ms: 0 },
    ],
  },
  {
    what: 'the model expected a waiter to poll at its own renewal interval after a caller with a long lease had left',
    order: 4,
    commands: [
      { do: 'acquire', at: 0, key: 'b', wish: { lease: 20_000, wait: 0, minHold: 30 } },
      { do: 'advance', ms: 5 },
      { do: 'acquire', at: 1, key: 'b', wish: { lease: 20_000, wait: 300 } },
      { do: 'using', at: 1, key: 'b', wish: { lease: 150, wait: 6_000 }, workMs: 0 },
      { do: 'using', at: 0, key: 'a', wish: { lease: 150, wait: 0 }, workMs: 0 },
      { do: 'using', at: 0, key: 'a', wish: { lease: 150, wait: 0 }, workMs: 0 },
      { do: 'acquire', at: 1, key: 'a', wish: { lease: 150, wait: 0 } },
    ],
  },
  {
    what: 'a waiter was granted a deleted key before the model had recorded the deletion',
    order: 0,
    commands: [
      { do: 'using', at: 0, key: 'b', wish: { lease: 150, wait: 0 }, workMs: 1 },
      { do: 'acquire', at: 1, key: 'b', wish: { lease: 150, wait: 6_000 } },
      { do: 'cut', at: 0, ms: 1 },
      { do: 'fault', at: 0, of: 'acquire', fate: 'replyLost', ms: 1 },
      { do: 'using', at: 0, key: 'a', wish: { lease: 150, wait: 0 }, workMs: 1 },
      { do: 'acquire', at: 0, key: 'a', wish: { lease: 150, wait: 0 } },
      { do: 'deleteKey', key: 'b' },
    ],
  },
];
