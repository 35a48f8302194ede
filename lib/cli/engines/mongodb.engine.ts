import { importMongoClient } from '../../backends/backend.loader.js';
import { toBackendError } from '../../backends/mongodb/mongodb.errors.js';
import { createClient } from '../../backends/mongodb/mongodb.url.js';
import { quote } from '../../core/util/record-text.js';
import { createFinding } from '../doctor/finding.js';
import { CliError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import type { Engine } from './engine.js';

const ADVICE = "Pass the application's database, such as Mongoose's `dbName`, with --database.";

export const mongodbEngine: Engine = {
  flags: ['database', 'collection'],

  /** The backend creates a missing database and collection, so a wrong name would look like a backend without locks. */
  async verify({ url, options: { database, collection = 'nestjs_locked' } }, access) {
    const { name, exists } = await findCollection(url, database, collection);
    // `test` is the driver's default, and a URL usually names `admin` only to log in.
    const isDoubtful =
      database === undefined && (name === 'admin' || (name === 'test' && url.split(/[/?]/)[3] !== name));

    if (exists) {
      if (isDoubtful) process.emitWarning(`This command uses the database ${quote(name)}. ${ADVICE}`);
      return;
    }

    const problem = `The collection ${quote(collection)} does not exist in the database ${quote(name)}.`;

    if (access === 'inspect' || isDoubtful) {
      throw new CliError(`${problem} Check the URL and --collection. ${ADVICE}`, EXIT.unavailable);
    }

    process.emitWarning(`${problem} It will be created. No application has used it yet. ${ADVICE}`);
  },

  checkSettings: () =>
    Promise.resolve([
      createFinding('durability', 'ok', 'Locks always use journaled writes, with a majority on a replica set.'),
    ]),
};

async function findCollection(url: string, database: string | undefined, collection: string) {
  const client = createClient(await importMongoClient(), url);

  try {
    const db = client.db(database);
    // With the first two options, the user needs no privilege besides those on the collection.
    const options = { nameOnly: true, authorizedCollections: true, readPreference: 'primaryPreferred' } as const;
    return { name: db.databaseName, exists: await db.listCollections({ name: collection }, options).hasNext() };
  } catch (error) {
    throw toBackendError(error, collection);
  } finally {
    await client.close();
  }
}
