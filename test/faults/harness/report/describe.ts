import { FAULTS } from '../faults/index.js';
import type { Run } from '../laboratory.js';

/** Of each kind of violation. */
const SHOWN = 3;

/** A run in a line, and what it broke in further ones. */
export function describe(run: Run): string {
  const { fault, store, seed, violations, excused } = run;
  const name = FAULTS.find(({ id }) => id === fault)?.name ?? fault;
  const facts = [
    `${run.faults} faults`,
    `${run.grants} grants`,
    ...(run.handoffs > 0 ? [`${run.handoffs} handoffs`] : []),
    `${run.losses} lost, ${run.toldInTime} told in time`,
    `assertHeld() asked ${run.asserted} times, ${run.denied} times no`,
    `writes lost: ${run.plainLost} plain, ${run.fencedLost} fenced`,
    `${run.staleRefused} stale refused`,
    `back after ${Math.round(run.backAfterMs)} ms`,
    `${run.stallExcuses} checks excused by stalls`,
  ];
  const lines = violations.slice(0, SHOWN).map(({ rule, what }) => `    ${rule}: ${what}`);
  if (violations.length > SHOWN)
    lines.push(`    and ${violations.length - SHOWN} more; the history is in ${run.folder}`);
  if (excused.length > 0)
    lines.push(`    ${excused.length} excused by what the store is, such as: ${excused[0]!.what}`);
  const mark = violations.length === 0 ? '✓' : '✗';
  return [`${mark} ${fault} ${name} on ${store}, seed ${seed}: ${facts.join('; ')}`, ...lines].join('\n');
}

/** The command that does the same again. */
export function replayOf({ fault, store, seed, processes }: Run, ms: number, leaseMs?: number): string {
  const lease = leaseMs === undefined ? '' : ` --lease ${leaseMs}`;
  const what = `--backend ${store} --fault ${fault} --seed ${seed} --minutes ${ms / 60_000} --processes ${processes}`;
  return `npm run faults -- ${what}${lease}`;
}
