/**
 * The backend for MongoDB, and fenced transactions and updates for MongoDB data.
 *
 * @packageDocumentation
 */

export type { MongodbDatabase, MongodbSession, MongooseConnection } from '../../fencing/mongodb/database.js';
export type { FenceCheckOptions, FenceCollectionOptions } from '../../fencing/mongodb/fence.collection.js';
export { fencedTransaction, type SessionOf } from '../../fencing/mongodb/fenced.transaction.js';
export { fencedUpdate, type FencedUpdateOptions } from '../../fencing/mongodb/fenced.update.js';
export { guard } from '../../fencing/mongodb/guard.js';
export type { MongooseModel } from '../../fencing/mongodb/mongoose.model.js';
export { resetFence } from '../../fencing/mongodb/reset-fence.js';
export { mongodb } from './mongodb.factory.js';
export type { MongodbClient, MongodbLockOptions } from './mongodb.options.js';
