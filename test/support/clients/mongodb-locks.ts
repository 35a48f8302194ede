import type { Collection } from 'mongodb';
import { parseLockRecord } from '../../../lib/backends/compare-and-swap/lock.record.js';

interface Stored {
  _id: string;
  text: string;
  writtenAt: Date;
  now: Date;
}

/** Lists the key of each holder and waiter that has not expired. The records of free keys are kept on purpose. */
export async function listLiveEntries(collection: Collection): Promise<string[]> {
  const documents = await collection
    .aggregate<Stored>([{ $match: { _id: /^lock:/, text: { $exists: true } } }, { $set: { now: '$$NOW' } }])
    .toArray();
  return documents.flatMap(({ _id, text, writtenAt, now }) => {
    const { holders, waiters } = parseLockRecord(text, writtenAt.getTime());
    return [...holders, ...waiters]
      .filter(({ expiry }) => expiry.at > now.getTime())
      .map(() => _id.slice('lock:'.length));
  });
}
