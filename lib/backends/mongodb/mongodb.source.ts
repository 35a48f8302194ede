import type { Collection, CollectionOptions, Db, MongoClient } from 'mongodb';

/** With a weaker write concern, a failover could undo a grant, and the key would get a second holder. */
export const MAJORITY = { w: 'majority', journal: true } as const;

/** These options override those of the URL, the client and the Mongoose connection. */
const COLLECTION_OPTIONS: CollectionOptions = {
  writeConcern: MAJORITY,
  readPreference: 'primary',
  raw: false,
  // Otherwise the code of an error is an object.
  promoteValues: true,
};

export type LockCollection = Collection<{ _id: string; [field: string]: unknown }>;

/** Older drivers have no `collection.db`. */
function openCollection(db: Db, name: string): LockCollection {
  return Object.assign<LockCollection, object>(db.collection(name, COLLECTION_OPTIONS), { db });
}

/** Provides the lock collection, from a client of the backend or of the application. */
export interface MongodbSource {
  readonly collectionName: string;
  readonly ownsClient: boolean;
  /** @param timeoutMs the operation timeout, from which a new client's own timeouts are derived */
  getCollection(timeoutMs: number): Promise<LockCollection>;
  close(): Promise<void>;
}

/** Uses the application's client, and never closes it. Mongoose replaces its client when a connection is reopened. */
export function borrowClient(getDb: () => Db | Promise<Db>, collectionName: string): MongodbSource {
  return {
    collectionName,
    ownsClient: false,
    getCollection: async () => openCollection(await getDb(), collectionName),
    close: () => Promise.resolve(),
  };
}

/** Connects a client on first use, and a new one after a failed connection attempt or after `close`. */
export function ownClient(
  createClient: (timeoutMs: number) => MongoClient,
  database: string | undefined,
  collectionName: string,
): MongodbSource {
  let current: { readonly client: MongoClient; readonly collection: Promise<LockCollection> } | undefined;

  const connect = async (client: MongoClient): Promise<LockCollection> => {
    try {
      await client.connect();
    } catch (error) {
      if (current?.client === client) current = undefined;
      throw error;
    }

    // A client that was closed while it resolved an SRV name still connects, so it must be closed again.
    if (current?.client !== client) await client.close();
    return openCollection(client.db(database), collectionName);
  };

  return {
    collectionName,
    ownsClient: true,
    getCollection: async (timeoutMs) => {
      if (!current) {
        const client = createClient(timeoutMs);
        current = { client, collection: connect(client) };
      }

      return current.collection;
    },
    close: async () => {
      const client = current?.client;
      current = undefined;
      await client?.close();
    },
  };
}
