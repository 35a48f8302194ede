import type { Connection } from './contenders.js';
import type { KeyHold } from './observations.js';

/** The argument of a worker process, as JSON. */
export interface WorkerConfig {
  readonly contender: string;
  readonly connection: Connection;
  readonly slot: number;
  readonly seed: number;
}

/** From the harness to a worker. A worker never waits for the harness during its traffic. */
export type Command = 'start' | 'announce-next-grant' | 'report';

export type WorkerMessage =
  | { readonly op: 'ready' | 'granted' }
  | { readonly op: 'report'; readonly holds: readonly KeyHold[] };
