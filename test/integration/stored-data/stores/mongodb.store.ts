import { BSON, type Db, type Document, MongoClient } from 'mongodb';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import type { Store } from './store.js';

/** Each line of a dump is a database command in Extended JSON. */
export async function startMongodbStore(): Promise<Store> {
  // Fences need transactions, which a standalone server lacks.
  const server = await MongodbReplicaSet.start({ members: 1 });
  const client = new MongoClient(server.url);
  return {
    url: server.url,
    dump: () => dump(client.db()),
    restore: (lines) => restore(client.db(), lines),
    async stop() {
      await client.close();
      await server.stop();
    },
  };
}

async function dump(db: Db): Promise<string[]> {
  const commands: Document[] = [];

  for (const name of await listCollections(db)) {
    const collection = db.collection(name);
    const documents = await collection.find({}, { sort: '_id', promoteValues: false }).toArray();
    commands.push({ createIndexes: name, indexes: await collection.indexes() });
    commands.push(...documents.map((document) => ({ insert: name, documents: [document] })));
  }

  // The canonical form keeps the type of each number.
  return commands.map((command) => BSON.EJSON.stringify(command, { relaxed: false }));
}

async function restore(db: Db, lines: readonly string[]): Promise<void> {
  for (const name of await listCollections(db)) await db.dropCollection(name);

  for (const line of lines) {
    const reply = await db.command(BSON.EJSON.parse(line, { relaxed: false }) as Document);
    if (reply['writeErrors']) throw new Error(`MongoDB refused ${line}`, { cause: reply });
  }
}

/** Leaves out the collection in which `MongodbReplicaSet` tests its writes. */
async function listCollections(db: Db): Promise<string[]> {
  const names = (await db.collections()).map(({ collectionName }) => collectionName);
  return names.filter((name) => name !== 'probes').sort();
}
