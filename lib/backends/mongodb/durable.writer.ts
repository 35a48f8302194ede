// No single write concern is durable on every kind of server. A replica set or a sharded cluster needs a majority. But a
// standalone server (seen on 8.3) answers a majority write before it has flushed its journal, even with `j: true`. It
// waits for the journal only with `w: 1`, which a failover could undo on a replica set.
//
// A server can be converted at any restart, so the last known server only selects the write concern. A write counts if
// the server that took it turns out to be that one. Otherwise it is repeated with the other write concern.

import type { Document } from 'mongodb';
import { LockBackendError } from '../../core/contract/errors.js';
import { BACKEND_NAME, toBackendError } from './mongodb.errors.js';
import { type LockCollection, MAJORITY } from './mongodb.source.js';
import { isReplicated, isSharded, sayHello } from './server-hello.js';

const JOURNALED = { w: 1, journal: true } as const;
const MAX_ATTEMPTS = 3;

type WriteConcern = typeof MAJORITY | typeof JOURNALED;

/** Any replica set or sharded cluster, or one process of a standalone server. */
type Server = 'replicated' | `standalone ${string}`;

/**
 * Updates documents, and returns a result only when neither a crash nor a failover can undo it.
 *
 * A standalone server costs two round trips per write, because a `hello` must show which process took the write.
 */
export class DurableWriter {
  #server: Server | undefined;
  #mayHaveShards = true;

  /** Whether the server is a mongos, or still unknown. */
  get mayHaveShards(): boolean {
    return this.#mayHaveShards;
  }

  /** Returns the updated document. `pipeline` must be safe to apply twice. */
  async upsert(collection: LockCollection, id: string, pipeline: Document[], maxTimeMS: number): Promise<Document> {
    const options = { upsert: true, returnDocument: 'after', includeResultMetadata: true } as const;
    const reply: Document = await this.write(collection, (writeConcern) =>
      collection.findOneAndUpdate({ _id: id }, pipeline, { ...options, writeConcern, maxTimeMS }),
    );
    // An application's mock may ignore `includeResultMetadata`.
    return (reply['value'] ?? reply) as Document;
  }

  /** Returns the reply to a write, which must be safe to apply twice. */
  async write<T extends Document>(collection: LockCollection, send: (concern: WriteConcern) => Promise<T>): Promise<T> {
    let expected = (this.#server ??= await this.#identifyServer(collection));
    let hasWritten = false;
    try {
      for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
        const reply = await send(expected === 'replicated' ? MAJORITY : JOURNALED);
        hasWritten = true;
        // A standalone server never sends `operationTime`. Its absence proves nothing: a new replica set with access
        // control omits it until it has signing keys. If one process answers before and after the write, it took it.
        const actual = 'operationTime' in reply ? 'replicated' : await this.#identifyServer(collection);
        this.#server = actual;
        if (actual === expected) return reply;
        expected = actual;
      }

      throw new Error('A different server process answered each attempt.');
    } catch (error) {
      if (!hasWritten) throw error;
      const { message, cause, transient } = toBackendError(error, collection.collectionName);
      throw new LockBackendError(message, { backend: BACKEND_NAME, outcome: 'unknown', cause, transient });
    }
  }

  async #identifyServer({ db }: LockCollection): Promise<Server> {
    const hello = await sayHello(db);
    this.#mayHaveShards = isSharded(hello);
    return isReplicated(hello) ? 'replicated' : `standalone ${String(hello.topologyVersion?.processId)}`;
  }
}
