/**
 * The backend for MongoDB, and fenced transactions and updates for MongoDB data.
 *
 * @packageDocumentation
 */

export type { MongodbDatabase, MongodbSession, MongooseConnection } from '../../fencing/clients/mongodb/database.js';
export type { FenceCheckOptions, FenceCollectionOptions } from '../../fencing/clients/mongodb/fence.collection.js';
export { fencedTransaction, type SessionOf } from '../../fencing/clients/mongodb/fenced.transaction.js';
export { fencedUpdate, type FencedUpdateOptions } from '../../fencing/clients/mongodb/fenced.update.js';
export { guard } from '../../fencing/clients/mongodb/guard.js';
export type { MongooseModel } from '../../fencing/clients/mongodb/mongoose.model.js';
export { resetFence } from '../../fencing/clients/mongodb/reset-fence.js';
export { mongodb } from './mongodb.factory.js';
export type { MongodbClient, MongodbLockOptions } from './mongodb.options.js';
