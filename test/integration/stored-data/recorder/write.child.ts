// Writes every kind of record with the release that its location resolves, and prints the results as JSON. It exits
// without closing anything, like a process that crashes.
import { type LockBackend, Locker } from 'nestjs-locked/core';
import { backendFromUrl } from '../../../support/clients/backend-from-url.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { commitFenced, createFenceTable } from '../application/fenced-database.js';
import { overwriteMark } from '../application/overwrite-mark.js';
import { toCache } from '../application/to-cache.js';
import { withLockedStore } from '../application/with-locked-store.js';
import {
  CACHED_VALUE,
  FIRST_FORMAT,
  HOUR_MS,
  hourlyFrom,
  KEYS,
  NAMESPACE,
  OWNER,
  PAUSE_REASON,
  type Results,
} from '../scenario.js';

const [formatArgument, locksUrl = '', fencesUrl = ''] = process.argv.slice(2);
const format = Number(formatArgument);

const startedAt = Date.now();
const schedule = hourlyFrom(startedAt);
const locks = new Locker(await openBackend(), { namespace: NAMESPACE, lease: '30s' });
const cache: Record<string, unknown> = {};

async function openBackend(): Promise<LockBackend> {
  // The release of format 1 reaches SQL databases only through TypeORM.
  if (format > 1 || /^(redis|zookeeper):/.test(locksUrl)) return await backendFromUrl(locksUrl);

  // Its `typeorm()` takes a URL.
  const typeorm = (await import('nestjs-locked/typeorm')).typeorm as (options: object) => LockBackend;
  return typeorm(locksUrl.startsWith('sqlite:') ? { url: locksUrl } : { url: locksUrl, createTable: true });
}

async function writeLocks() {
  const staleToken = await locks.using(KEYS.released, (lease) => String(lease.token));
  const lastToken = await locks.using(KEYS.released, async (lease) => {
    await commitFenced(fencesUrl, lease);
    return String(lease.token);
  });
  const crashed = await locks.acquire(KEYS.crashedHolder);
  return { staleToken, lastToken, crashedToken: String(crashed.token) };
}

async function writeOnceRecords(): Promise<void> {
  await locks.once(KEYS.finishedOnce, () => undefined);

  const failure = new Error('The work failed.');

  try {
    await locks.once(KEYS.failedOnce, () => Promise.reject(failure));
  } catch (error) {
    if (error !== failure) throw error;
  }
}

async function writeJobRecords(): Promise<void> {
  const tick = new Date(startedAt);
  await locks.job(KEYS.finishedJob, schedule).ring((lease) => commitFenced(fencesUrl, lease, { tick }));
  await startEndlessRun(KEYS.crashedJob, {});
}

function startEndlessRun(key: string, options: { maxHold?: number }): Promise<void> {
  return new Promise((onStarted, onFailed) => {
    locks
      .job(key, schedule, options)
      .ring(() => new Promise(() => onStarted()))
      .catch(onFailed);
  });
}

async function writeJobFacts(): Promise<void> {
  const job = locks.job(KEYS.pausedJob, schedule);
  const failure = Object.assign(new RangeError('The run failed.'), { code: 'E_LEDGER' });
  await job.ring(() => undefined);

  try {
    await job.runNow(() => Promise.reject(failure));
  } catch (error) {
    if (error !== failure) throw error;
  }

  await locks.pauseJob(KEYS.pausedJob, { reason: PAUSE_REASON });
}

/** The unfinished run keeps `resumeJob()` from settling the tick in the job record, so only `skippedUntil` skips it. */
async function writeSkippedTick(): Promise<void> {
  await startEndlessRun(KEYS.skippedJob, {});
  await locks.pauseJob(KEYS.skippedJob, { reason: PAUSE_REASON });
  await locks.resumeJob(KEYS.skippedJob, { skip: true });
}

async function writeIdleResume(): Promise<void> {
  locks.job(KEYS.idlyResumedJob, schedule);
  await locks.resumeJob(KEYS.idlyResumedJob, { skip: true });
}

async function writeLostHistory() {
  await locks.job(KEYS.lostJob, schedule).ring(() => undefined);
  await overwriteMark(locks, KEYS.lostJob, '{}');
  // After a pause, the next poll checks the job. It notes the loss, and then restores the record.
  await locks.pauseJob(KEYS.lostJob, { reason: PAUSE_REASON });
  await untilMarkContains(`${NAMESPACE}:${KEYS.lostJob}`, '"settled"');

  const { historyLostAt } = await locks.jobStatus(KEYS.lostJob);
  if (!historyLostAt) throw new Error('The loss of the job record was not noted.');
  return { historyLostAt: historyLostAt.toISOString() };
}

/** Leaves the value of a load that was overtaken by the invalidation, as a process of 1.10.0 can. */
async function writeGeneration(): Promise<void> {
  await locks.refresh(toCache(cache), KEYS.invalidatedValue, { fresh: HOUR_MS }, () => CACHED_VALUE);
  const outdated = { ...cache };
  await locks.invalidate(toCache(cache), KEYS.invalidatedValue);
  Object.assign(cache, outdated);
}

async function writeCache(): Promise<void> {
  await locks.refresh(toCache(cache), KEYS.cachedValue, { fresh: HOUR_MS }, () => CACHED_VALUE);
  await locks.refresh(toCache(cache), KEYS.cachedNull, { fresh: HOUR_MS }, () => null);
}

async function writeNestjsLock() {
  const result = await withLockedStore(locksUrl, (store) => store.acquire(KEYS.nestjsLock, OWNER, HOUR_MS));
  if (!result.acquired) throw new Error('The lock of @nestjs/locks was refused.');
  return { nestjsLockToken: result.fencingToken };
}

async function writeClaims() {
  const stale = await takeClaim(KEYS.claim, 'previous-editor');
  const claim = await takeClaim(KEYS.claim, OWNER);
  await commitFenced(fencesUrl, claim);
  await takeClaim(KEYS.longClaim, OWNER);
  return {
    staleClaimToken: String(stale.token),
    claimToken: String(claim.token),
    claimExpiresAt: claim.expiresAt.toISOString(),
  };
}

async function takeClaim(key: string, owner: string) {
  const result = await locks.claim(key, { owner, ttl: HOUR_MS, force: true });
  if (!result.claimed) throw new Error(`The claim on ${key} was refused.`);
  return result.claim;
}

/** Waits for a write that the release makes in the background. */
async function untilMarkContains(key: string, part: string): Promise<void> {
  await pollUntil(`the mark ${key} contains ${part}`, async () => {
    const mark = await locks.marks?.read(key);
    return mark?.text?.includes(part) === true;
  });
}

await createFenceTable(fencesUrl);
const results: Results = { startedAt, ...(await writeLocks()) };

if (format >= FIRST_FORMAT.marks) {
  await writeOnceRecords();
  await writeJobRecords();
  await writeCache();
  Object.assign(results, await writeNestjsLock());
}

if (format >= FIRST_FORMAT.claims) Object.assign(results, await writeClaims());

if (format >= FIRST_FORMAT.jobFacts) await writeJobFacts();
if (format >= FIRST_FORMAT.generations) await writeGeneration();

if (format >= FIRST_FORMAT.lateEnds) {
  const job = locks.job(KEYS.lateEndedJob, schedule, { maxHold: 1_000 });
  await job.ring(({ signal }) => pollUntil('maxHold has passed', () => Promise.resolve(signal.aborted)));
}

if (format >= FIRST_FORMAT.jobRecovery) {
  await writeSkippedTick();
  await writeIdleResume();
  Object.assign(results, await writeLostHistory());
}

if (format >= FIRST_FORMAT.lateRuns) {
  await startEndlessRun(KEYS.lateJob, { maxHold: 1_000 });
  await untilMarkContains(`${NAMESPACE}:${KEYS.lateJob}`, '"isLate":true');
}

if (format >= FIRST_FORMAT.catalogue) {
  const lastJob = format >= FIRST_FORMAT.lateRuns ? KEYS.lateJob : KEYS.crashedJob;
  await untilMarkContains('nestjs-locked#jobs.0', lastJob);
}

process.stdout.write(JSON.stringify({ results, cache }), () => process.exit());
