import type { Command } from './commands.js';

/** What the model has found, smallest form: replayed before anything new is tried. */
export interface Found {
  readonly what: string;
  /** Seed of the order in which messages arrive and of core's jitter. */
  readonly order: number;
  readonly commands: readonly Command[];
}

export const FOUND: readonly Found[] = [
  {
    what: 'a grant that came with a repeated request was renewed too late, by the time of the repetition',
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
    what: 'a wait that the own process’s holder outlasted ended as silence of the store',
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
    what: 'whoever stood behind a caller with a long lease was thought to look as often as its own would be renewed',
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
    what: 'whoever stood behind a caller with a long lease that has left since was thought to look by its own lease',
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
    what: 'who waited for a key that somebody deleted was granted it before the model knew that it was free',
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
