import type { Connection } from './contenders.js';
import type { KeyHold } from './observations.js';

/** The argument of a worker process, as JSON. */
export interface WorkerConfig {
  readonly contender: string;
  readonly connection: Connection;
  readonly slot: number;
  readonly seed: number;
}

/** From the harness to a worker. The worker sends nothing between the two, so the harness cannot delay its traffic. */
export type Command = 'start' | 'report';

export type WorkerMessage = { readonly op: 'ready' } | { readonly op: 'report'; readonly holds: readonly KeyHold[] };
