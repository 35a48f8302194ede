/*
 * Runs a command only for as long as a lease is valid.
 *
 * A lease that cannot be renewed aborts its signal one safety margin before it can expire, and a lease that the backend
 * has dropped is already over. In both cases the process group is killed immediately. A revoked lease keeps the key
 * until its current deadline, so the group first gets SIGTERM and part of that time.
 */

import type { LockLostError } from '../../core/contract/errors.js';
import type { Lease } from '../../core/lease/lease.js';
import { quote } from '../../core/util/record-text.js';
import { CliError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import { ProcessGroup } from './process-group.js';
import type { SignalRelay } from './signal-relay.js';

const SAMPLE_INTERVAL_MS = 100;

interface CommandToRun {
  readonly program: string;
  readonly args: readonly string[];
  /** The `lease` option. On ZooKeeper, it limits how long a revoked lease keeps the key. */
  readonly leaseMs: number;
}

/**
 * @returns the command's exit code, once its whole process group has exited
 * @throws CliError if the command could not be started, or the lease ended before the group did
 */
export async function runUnderLease(command: CommandToRun, lease: Lease, signals: SignalRelay): Promise<number> {
  assertHeld(lease, 'The command did not run');
  const env = { ...process.env, LOCK_FENCING_TOKEN: String(lease.token), LOCK_KEY: lease.storeKey };
  const group = new ProcessGroup(command.program, command.args, env);
  signals.forwardTo((signal) => group.signal(signal));
  const stopWatching = stopGroupOnLoss(group, lease, command.leaseMs);
  const exitCode = await group.exited.finally(stopWatching);
  assertHeld(lease, `The command ended with exit code ${exitCode}, and may not have finished its work`);
  return exitCode;
}

/** @returns a function that stops watching the lease */
function stopGroupOnLoss(group: ProcessGroup, lease: Lease, leaseMs: number): () => void {
  // `remainingMs` is 0 once the lease is revoked, so the deadline is sampled beforehand. A renewal only extends the
  // deadline, so an old sample is safe.
  let safeUntil = performance.now() + lease.remainingMs;
  const sampler = setInterval(() => {
    safeUntil = Math.max(safeUntil, performance.now() + lease.remainingMs);
  }, SAMPLE_INTERVAL_MS);
  let killTimer: NodeJS.Timeout | undefined;
  const onLost = (): void => {
    const isRevoked = (lease.signal.reason as LockLostError).reason === 'forced';
    const graceMs = isRevoked ? Math.min(safeUntil - performance.now(), leaseMs / 2) : 0;
    group.signal(graceMs > 0 ? 'SIGTERM' : 'SIGKILL');
    if (graceMs > 0) killTimer = setTimeout(() => group.signal('SIGKILL'), graceMs);
  };

  lease.signal.addEventListener('abort', onLost);
  if (lease.signal.aborted) onLost();

  return () => {
    clearInterval(sampler);
    clearTimeout(killTimer);
    lease.signal.removeEventListener('abort', onLost);
  };
}

function assertHeld(lease: Lease, consequence: string): void {
  try {
    lease.assertHeld();
  } catch (error) {
    const { reason } = error as LockLostError;
    const event = reason === 'forced' ? 'was revoked' : `was lost (${reason})`;
    throw new CliError(`The lease on ${quote(lease.storeKey)} ${event}. ${consequence}.`, EXIT.lost);
  }
}
