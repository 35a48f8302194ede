import type { Collection, CollectionOptions, Db, MongoClient } from 'mongodb';

/** These options override those of the URL, the client and the Mongoose connection. */
const COLLECTION_OPTIONS: CollectionOptions = {
  // With a weaker write concern, a failover or a crash could undo a grant, and the key would get a second holder.
  writeConcern: { w: 'majority', journal: true },
  readPreference: 'primary',
  raw: false,
};

export type LockCollection = Collection<{ _id: string; [field: string]: unknown }>;

/** Provides the lock collection, from a client of the backend or of the application. */
export interface MongodbSource {
  readonly collectionName: string;
  readonly ownsClient: boolean;
  getCollection(): Promise<LockCollection>;
  close(): Promise<void>;
}

/** Uses the application's client, and never closes it. Mongoose replaces its client when a connection is reopened. */
export function borrowClient(getDb: () => Db | Promise<Db>, collectionName: string): MongodbSource {
  return {
    collectionName,
    ownsClient: false,
    getCollection: async () => (await getDb()).collection(collectionName, COLLECTION_OPTIONS),
    close: () => Promise.resolve(),
  };
}

/** Connects a client on first use, and a new one after a failed connection attempt or after `close`. */
export function ownClient(
  createClient: () => MongoClient,
  database: string | undefined,
  collectionName: string,
): MongodbSource {
  let connecting: Promise<MongoClient> | undefined;
  const connect = (): Promise<MongoClient> => {
    const attempt = createClient().connect();
    attempt.catch(() => {
      if (connecting === attempt) connecting = undefined;
    });
    return attempt;
  };
  return {
    collectionName,
    ownsClient: true,
    getCollection: async () =>
      (await (connecting ??= connect())).db(database).collection(collectionName, COLLECTION_OPTIONS),
    close: async () => {
      const attempt = connecting;
      connecting = undefined;
      // The driver has already closed a client that failed to connect, and the caller of that attempt got the error.
      const client = await attempt?.catch(() => undefined);
      await client?.close();
    },
  };
}
