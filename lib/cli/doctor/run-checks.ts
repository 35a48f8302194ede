/*
 * The checks of `doctor` that work on every backend, because they only use the Locker. The `Engine` for the kind of
 * server adds checks of that server's settings.
 */

import { setImmediate } from 'node:timers/promises';
import { LockBackendError } from '../../core/contract/errors.js';
import type { MarkStore } from '../../core/contract/marks.js';
import type { Locker } from '../../core/locker.js';
import { formatDuration } from '../../core/operations/describe-lock.js';
import { quote } from '../../core/util/record-text.js';
import { CliError, describeError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import type { Target } from '../target.js';
import { redirectWarnings } from '../warnings.js';
import { createFinding, type Finding } from './finding.js';

const PROBE_KEY = 'nestjs-locked-doctor';
/**
 * The key of a test mark (a short compare-and-set record). It has the prefix of the heartbeats, so that a user who may
 * not write them fails this check too.
 */
const PROBE_MARK = 'nestjs-locked#doctor';
const PROBE_MARK_TTL_MS = 10_000;
const LATENCY_SAMPLES = 9;
const MAX_LATENCY_MS = 50;
const MAX_CLOCK_OFFSET_MS = 1_000;
const CREATE_TABLES = 'Check --table, or run the statements that `nestjs-locked schema` prints.';

export async function runChecks(target: Target): Promise<Finding[]> {
  const warnings = new Set<string>();
  redirectWarnings((message) => warnings.add(message));
  const findings = await target.withLocker('inspect', (locker) => checkBackend(locker, target)).catch(explainFailure);
  // Node emits warnings asynchronously.
  await setImmediate();
  const isRepeated = (message: string): boolean =>
    findings.some(
      ({ name, status }) => status !== 'ok' && status !== 'unknown' && target.engine.warnings?.[name]?.test(message),
    );
  const others = [...warnings].filter((message) => !isRepeated(message));
  return [...findings, ...others.map((message) => createFinding('settings', 'warning', message))];
}

async function checkBackend(locker: Locker, target: Target): Promise<Finding[]> {
  // The first ping also makes the backend check the server's version, its lock table and the user's privileges.
  await locker.ping();
  const { marks, backend } = locker;
  const findings = [
    createFinding('connection', 'ok', `The ${backend.name} backend responds.`),
    await attempt('latency', 'failed', () => checkLatency(locker)),
    await attempt('locks', 'failed', () => checkLocks(locker, target)),
  ];

  if (marks) {
    // Locking works without marks, so their absence is not a failure.
    findings.push(await attempt('marks', 'warning', () => checkMarks(marks)));
    findings.push(await checkClock(marks).catch(() => createFinding('clock', 'unknown', 'This check needs marks.')));
  }

  const settings = await target.engine
    .checkSettings?.(target)
    .catch((error: unknown) => [createFinding('settings', 'unknown', describeReadFailure(error))]);
  const fallback = createFinding('durability', 'unknown', 'The settings of this backend are not checked.');
  return [...findings, ...(settings ?? [fallback])];
}

/** Turns the failure of the first step into a finding. Invalid arguments stay errors. */
function explainFailure(error: unknown): Finding[] {
  if (error instanceof CliError && error.exitCode === EXIT.unavailable) {
    return [createFinding('connection', 'failed', error.message)];
  }

  if (!(error instanceof LockBackendError)) throw error;
  if (error.unprepared) return [createFinding('locks', 'failed', error.message, CREATE_TABLES)];
  const fix = isUnanswered(error)
    ? 'Check the host and the port, and that this machine may connect to them.'
    : undefined;
  return [createFinding('connection', 'failed', describeError(error).message, fix)];
}

/** Runs a check, and turns a backend error into a finding with the given `status`. */
async function attempt(name: string, status: Finding['status'], check: () => Promise<Finding>): Promise<Finding> {
  try {
    return await check();
  } catch (error) {
    if (!(error instanceof LockBackendError)) throw error;
    if (error.unprepared) return createFinding(name, status, error.message, CREATE_TABLES);
    const { message } = describeError(error);
    if (!error.transient) return createFinding(name, status, message, 'SECURITY.md lists the privileges to grant.');
    const fix = isUnanswered(error) ? "Check the server's load and the network." : undefined;
    return createFinding(name, status, message, fix);
  }
}

/**
 * Whether the server gave no reply. Any other outage has a known cause, such as a full server, and its message says
 * what to do.
 */
function isUnanswered({ transient, outcome }: LockBackendError): boolean {
  return transient && outcome === 'unknown';
}

async function checkLatency(locker: Locker): Promise<Finding> {
  const samples: number[] = [];

  while (samples.length < LATENCY_SAMPLES) {
    const start = performance.now();
    await locker.ping();
    samples.push(performance.now() - start);
  }

  const median = samples.sort((a, b) => a - b)[Math.floor(LATENCY_SAMPLES / 2)] ?? 0;
  const detail = `A round trip takes ${median.toFixed(1)} ms (median of ${LATENCY_SAMPLES}).`;
  if (median <= MAX_LATENCY_MS) return createFinding('latency', 'ok', detail);
  const fix =
    "Every lock takes two round trips. Move the backend closer to the application, or reduce the server's load.";
  return createFinding('latency', 'warning', detail, fix);
}

async function checkLocks(locker: Locker, target: Target): Promise<Finding> {
  const key = quote(target.getFullKey(PROBE_KEY));
  const lease = await locker.tryAcquire(PROBE_KEY);
  if (!lease) return createFinding('locks', 'unknown', `Another process holds ${key}.`, 'Run this command again.');
  await lease.release();
  return createFinding('locks', 'ok', `This user can acquire and release ${key}.`);
}

async function checkMarks(marks: MarkStore): Promise<Finding> {
  const { text, now } = await marks.read(PROBE_MARK);
  // A conflict with another doctor does not matter, because a missing privilege throws.
  await marks.replace(PROBE_MARK, text, String(now), PROBE_MARK_TTL_MS);
  return createFinding('marks', 'ok', 'This user can read and write marks, which heartbeats and jobs need.');
}

async function checkClock(marks: MarkStore): Promise<Finding> {
  const before = Date.now();
  const { now } = await marks.read(PROBE_MARK);
  // The backend read its clock at some time during the request, so only the distance to that period is certain.
  const offsetMs = now - Math.min(Math.max(now, before), Date.now());

  if (Math.abs(offsetMs) <= MAX_CLOCK_OFFSET_MS) {
    return createFinding(
      'clock',
      'ok',
      `The backend's clock is within ${formatDuration(MAX_CLOCK_OFFSET_MS)} of this machine's.`,
    );
  }

  const direction = offsetMs > 0 ? 'ahead of' : 'behind';
  const detail = `The backend's clock is ${formatDuration(Math.abs(offsetMs))} ${direction} this machine's.`;
  return createFinding(
    'clock',
    'warning',
    detail,
    'Synchronise both clocks with NTP. A clock that jumps forward ends leases early.',
  );
}

function describeReadFailure(error: unknown): string {
  const reason = error instanceof Error ? error.message : String(error);
  return `The server's settings could not be read: ${reason}`;
}
