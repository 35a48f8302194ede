import { FAULTS } from '../faults/index.js';
import type { Run } from '../harness.js';

/** How many violations are printed for each run. */
const MAX_PRINTED_VIOLATIONS = 3;

/** Formats a run as a summary line, followed by its first violations. */
export function formatRun(run: Run): string {
  const { fault, store, seed, violations, excused } = run;
  const name = FAULTS.find(({ id }) => id === fault)?.name ?? fault;
  const facts = [
    `${run.faults} injections`,
    `${run.grants} grants`,
    ...(run.handoffs > 0 ? [`${run.handoffs} handoffs`] : []),
    `${run.losses} leases lost, ${run.toldInTime} reported in time`,
    `${run.denied} of ${run.asserted} assertHeld() calls threw`,
    `writes lost: ${run.plainLost} unfenced, ${run.fencedLost} fenced`,
    `${run.staleRefused} stale requests rejected`,
    `recovered in ${Math.round(run.backAfterMs)} ms`,
    `${run.stallExcuses} checks excused by stalls`,
  ];
  const lines = violations
    .slice(0, MAX_PRINTED_VIOLATIONS)
    .map(({ rule, description }) => `    ${rule}: ${description}`);
  if (violations.length > MAX_PRINTED_VIOLATIONS)
    lines.push(`    and ${violations.length - MAX_PRINTED_VIOLATIONS} more; the history is in ${run.folder}`);
  if (excused.length > 0)
    lines.push(`    ${excused.length} within a known limit of the backend, for example: ${excused[0]!.description}`);
  const symbol = violations.length === 0 ? '✓' : '✗';
  return [`${symbol} ${fault} ${name} on ${store}, seed ${seed}: ${facts.join('; ')}`, ...lines].join('\n');
}

/** Returns the command that repeats a run. */
export function formatReplayCommand({ fault, store, seed, processes, ms }: Run, leaseMs?: number): string {
  const lease = leaseMs === undefined ? '' : ` --lease ${leaseMs}`;
  const flags = `--backend ${store} --fault ${fault} --seed ${seed} --minutes ${ms / 60_000} --processes ${processes}`;
  return `npm run faults -- ${flags}${lease}`;
}
