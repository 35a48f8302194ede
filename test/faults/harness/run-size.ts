import { ON_REQUEST_BACKENDS } from './backends/index.js';
import type { BackendKind } from './backends/backend-kind.js';
import type { Fault } from './faults/fault.js';

/** The number of worker processes, and for how long the fault is injected. */
export type RunSize = (fault: Fault, kind: BackendKind) => { readonly processes: number; readonly ms: number };

/** An injection of a queue fault takes 4 to 7 s, and each run has at least one. */
export const QUICK_RUN_SIZE: RunSize = ({ usesQueue }) => ({ processes: usesQueue ? 3 : 2, ms: 700 });

/** For the full run and for `npm run faults`, which therefore measure the same cells. */
export const FULL_RUN_SIZE: RunSize = ({ usesQueue }, kind) => {
  if (usesQueue) return { processes: 4, ms: 10_000 };
  // These backends have longer leases, so each injection takes longer.
  return { processes: 4, ms: ON_REQUEST_BACKENDS.some(({ name }) => name === kind.name) ? 5_000 : 3_000 };
};
