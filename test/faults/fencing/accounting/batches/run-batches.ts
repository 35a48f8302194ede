/*
 * Each fault of faults.mjs gets a round, in which ten calls of a method with `batch` wait for one key. The rules:
 *
 * 1. A call that succeeds is stored exactly once, and gets the results of its own items from the run that has committed.
 *    A call that fails is not stored, unless its outcome is unknown.
 * 2. A call fails only if the fault concerns it, and then with that fault's error.
 * 3. A run has whole calls of one tenant in order, a frozen list within the limit, and no caller's async context.
 * 4. A callback of `afterCommit()` runs only if its run has committed, and once before that run's calls succeed.
 * 5. The first run of a round merges calls, and repeats only after a certain rollback.
 * 6. Nothing hangs. Afterwards, the pool has all its connections, with their original settings.
 */
import { TcpProxy } from '../../../../support/proxy/tcp-proxy.js';
import type { Toxic } from '../../../../support/proxy/toxic.js';
import { lostReplies } from '../../../../support/proxy/toxics.js';
import { type Run, runChild } from '../run-accounting.js';

/** A transaction that writes this text loses the reply to its COMMIT. */
const LOSE_MARKER = 'lose-reply:';

/** Whether this is only MySQL's reply to a PREPARE, a packet of 12 bytes. Prisma's COMMIT has then not run yet. */
const isPrepared = (reply: Buffer): boolean => reply.length === 16 && reply.readUIntLE(0, 3) === 12;

/** The `lsid` field of a MongoDB command, whose value is a document of 30 bytes. */
const SESSION_ID = /lsid\0.{30}/s;

/** MongoDB's driver can send a transaction's commands on different connections, so this follows the session. */
function loseMarkedMongodbCommit(onLost: () => void): Toxic {
  let markedSession: string | undefined;
  return lostReplies({
    matches(request) {
      const command = request.toString('latin1');
      const session = SESSION_ID.exec(command)?.[0];
      if (command.includes(LOSE_MARKER)) markedSession = session;
      return session !== undefined && session === markedSession && command.includes('commitTransaction');
    },
    // The driver repeats the commit, and other transactions reuse the session.
    times: 1,
    onLost,
  });
}

function loseMarkedCommits(url: string, onLost: () => void): Toxic {
  if (url.startsWith('mongodb:')) return loseMarkedMongodbCommit(onLost);
  // Postgres.js prepares its COMMIT, so only the reply has that word.
  const isPostgres = url.startsWith('postgres:');
  return () => {
    let isMarked = false;
    return lostReplies({
      matches(request) {
        isMarked ||= request.includes(LOSE_MARKER);
        return isMarked && (isPostgres || /\bCOMMIT\b/.test(request.toString('latin1')));
      },
      isReply: (reply) => (isPostgres ? reply.includes('COMMIT\0') : !isPrepared(reply)),
      onLost,
    })();
  };
}

export async function expectBatchRulesToHold(run: Run): Promise<void> {
  const proxy = await TcpProxy.start(run.url, { imitatesDirect: true });
  let lostCount = 0;
  proxy.add(loseMarkedCommits(run.url, () => lostCount++));
  try {
    const settings = { ...run, url: proxy.url, loseMarker: LOSE_MARKER };
    await runChild('batches/batches.child.mjs', settings);
  } finally {
    await proxy.close();
  }
  expect(lostCount).toBe(1);
}
