/*
 * What can go wrong in a round of batches.
 *
 * - `onBadItem` runs after the write of each bad item, and `onFirstRun` at the end of each run with the first call.
 * - `expectError` returns a check of the call's error, if that call must fail.
 * - `repeats` says whether the calls of the first run must run again, in halves.
 * - `needs` names the step that the database must support.
 */
import { setImmediate } from 'node:timers/promises';
import { currentLease } from 'nestjs-locked';

const NEWER_TOKEN = 2n ** 62n;

const hasCode = (expected) => (error) => error.code === expected;
const isBad = (call) => call.items.some((item) => item.isBad);
/** The errors of the clients have nothing in common. */
const isOfClient = (error) => error instanceof Error && !String(error.code).startsWith('LOCK_');
/** A later statement of the run can fail because the transaction is aborted. Drizzle wraps that error. */
const isAborted = (error) => /cannot commit|abort/.test(`${error.message} ${error.cause?.message}`);

const decline = (item) => Promise.reject(Object.assign(new Error('declined'), { item }));
const expectOwnError = (call) => isBad(call) && ((error) => call.items.includes(error.item));
const expectClientError = (call) => isBad(call) && isOfClient;

/** Leaves branches running that write the items of the run again, in each way, while it fails and afterwards. */
function leaveBranches(round, run) {
  const { db, service, tasks } = round.ledger;
  const kept = db.current();
  const item = round.pick(run.calls).items[0];
  const writes = [
    () => round.write(run, item, kept),
    () => service.join(round.id, () => round.write(run, item)),
    () => round.write(run, item),
  ];
  for (const write of writes) {
    const soon = round.pick([
      () => db.read(kept),
      () => setImmediate(),
      () => Promise.race([round.nextRun(), round.ended]),
    ]);
    tasks.push(Promise.allSettled([(async () => await soon())().then(write), round.ended.then(write)]));
  }
}

function defineFaults({ db, locks, loseMarker, caughtErrorAborts }) {
  return {
    'waiters that time out': {
      method: 'sellImpatiently',
      // After a stall, all waiters have timed out before the method begins.
      mayRunAlone: true,
      // The late calls time out last, when the `wait` of each call in the run has passed too.
      onFirstRun: (round, run) => Promise.all(round.calls.map((call) => !run.calls.includes(call) && call.ended)),
      expectError: (_call, isInFirstRun) => !isInFirstRun && hasCode('LOCK_TIMEOUT'),
    },
    none: {},
    'an error of the method': {
      onBadItem: (_round, _run, item) => decline(item),
      expectError: expectOwnError,
      repeats: true,
    },
    'a database error': { onBadItem: () => db.fail(db.current()), expectError: expectClientError, repeats: true },
    'a caught database error': {
      onBadItem: () => Promise.allSettled([db.fail(db.current())]),
      expectError: (call) => caughtErrorAborts && isBad(call) && isAborted,
      repeats: caughtErrorAborts,
    },
    'a deferred constraint': {
      needs: 'failCommit',
      onBadItem: (round) => db.failCommit(db.current(), round.id),
      expectError: expectClientError,
      repeats: true,
    },
    'a failed flush': {
      needs: 'failFlush',
      onBadItem: () => db.failFlush(),
      expectError: expectClientError,
      repeats: true,
    },
    'slow branches of a failed run': {
      onBadItem(round, run, item) {
        leaveBranches(round, run);
        return decline(item);
      },
      expectError: expectOwnError,
      repeats: true,
    },
    'a connection that is lost before COMMIT': {
      async onFirstRun(round, run) {
        if (run !== round.runs[0]) return;
        await db.disconnect(db.current());
        await db.read(db.current());
      },
      // MongoDB's driver repeats the whole run.
      repeats: db.ask ? true : 'either',
    },
    'a lost reply to COMMIT': {
      onFirstRun: (round) => db.insert(db.current(), `${loseMarker}${round.id}`),
      hasUnknownOutcome: true,
    },
    'a stale token': {
      prepare: (round) => db.insertFence(round.key, NEWER_TOKEN),
      expectError: () => hasCode('LOCK_STALE_TOKEN'),
      neverRuns: true,
    },
    'a lost lease': {
      onFirstRun: (round) => locks.revoke(round.key, { token: String(currentLease().token), reason: 'It hangs' }),
      expectError: (_call, isInFirstRun) => isInFirstRun && hasCode('LOCK_LOST'),
    },
  };
}

export function listFaults(ledger) {
  return Object.entries(defineFaults(ledger))
    .filter(([, { needs }]) => needs === undefined || needs in ledger.db)
    .map(([name, fault]) => ({ name, ...fault }));
}
