import type { RevokeResult } from 'nestjs-locked';
import type { DemoResult } from '../harness/demo.js';

const LOCKED = 423;

/** The result of the demo, as printed by `--json`. */
export interface IncidentRun {
  /** The HTTP statuses of the other instances while the call hung. */
  readonly during: readonly number[];
  /** The number of those instances whose log named the holder's method and process. */
  readonly logsNamingHolder: number;
  /** The holder according to `list()`, and whether it was the process whose call hung. */
  readonly listedHolder: {
    readonly instance: string;
    readonly method: string | undefined;
    readonly isCorrect: boolean;
  };
  readonly outcome: RevokeResult['outcome'];
  /** The time from the start of `revoke()` until the key was free. `undefined` if the key stayed locked. */
  readonly freedInMs: number | undefined;
  /** The HTTP statuses of all instances afterwards. */
  readonly after: readonly number[];
}

export function toIncidentResult(run: IncidentRun, asJson: boolean): DemoResult {
  const violations = findViolations(run);
  const passed = violations.length === 0;
  if (asJson) return { text: JSON.stringify({ runs: [run] }), passed };
  return { text: passed ? describeSuccess(run) : `The demo failed: ${violations.join(', ')}.`, passed };
}

function findViolations({ during, logsNamingHolder, listedHolder, freedInMs, after }: IncidentRun): string[] {
  const violations: string[] = [];
  if (during.some((status) => status !== LOCKED)) violations.push('a request did not time out while the key was held');
  if (logsNamingHolder < during.length) violations.push('a log did not name the holder');
  if (!listedHolder.isCorrect) violations.push('the list named the wrong process');
  if (freedInMs === undefined) violations.push('the key stayed locked');
  if (after.some((status) => status !== 200)) violations.push('a request failed after the revoke');
  return violations;
}

function describeSuccess({ listedHolder: { method = '', instance }, freedInMs = 0 }: IncidentRun): string {
  return [
    `The logs and the list named the holder: ${method} on ${instance}.`,
    `The key was free ${(freedInMs / 1_000).toFixed(1)} s after the revoke, and no instance was restarted.`,
  ].join('\n');
}
