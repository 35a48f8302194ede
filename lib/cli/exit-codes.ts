import { constants } from 'node:os';

/** The exit codes. Failures of the CLI itself use the range of sysexits.h, so that `run` rarely shares one with its command. */
export const EXIT = {
  ok: 0,
  /** A deadlock, a failed check, a late, failing or unknown job, or nothing to revoke. */
  problem: 1,
  usage: 64,
  unavailable: 69,
  internal: 70,
  busy: 75,
  lost: 76,
  notExecutable: 126,
  notFound: 127,
} as const;

/** Returns the exit code that a shell reports for a process that this signal has ended. */
export function getSignalExitCode(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}
