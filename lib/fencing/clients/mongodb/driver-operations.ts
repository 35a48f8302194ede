// Intercepts the operations of the MongoDB driver, so that a fenced transaction can refuse a write without its session
// (outside-writes.ts), and wait for the operations that have it (late-operations.ts). Mongoose sends all of its own
// through these methods. The driver creates a new object for each `db.collection()`, so its classes are intercepted.

import type { Db } from 'mongodb';
import { addInterceptor, type Method } from '../../../core/util/intercept.js';
import { getFields } from '../../check/result-rows.js';
import { checkInternals } from '../../transaction/client/internals.js';
import { isInsideRun, sendInSession } from './late-operations.js';
import { checkWrite } from './outside-writes.js';

interface Operation {
  /** The position of the options among the arguments. */
  readonly optionsAt: number;
  readonly isWrite: (firstArgument: unknown) => boolean;
  /** Set if the method returns a cursor or a bulk operation: the method of that object which sends it. */
  readonly sentBy?: 'toArray' | 'execute';
}

type Operations = Readonly<Record<string, Operation>>;

const WRITE_COMMANDS = new Set(['insert', 'update', 'delete', 'findAndModify', 'findandmodify', 'bulkWrite']);

const read = (optionsAt: number): Operation => ({ optionsAt, isWrite: () => false });
const write = (optionsAt: number): Operation => ({ optionsAt, isWrite: () => true });
const aggregate: Operation = { optionsAt: 1, isWrite: isWritingPipeline, sentBy: 'toArray' };

const COLLECTION_OPERATIONS: Operations = {
  insertOne: write(1),
  insertMany: write(1),
  updateOne: write(2),
  updateMany: write(2),
  replaceOne: write(2),
  deleteOne: write(1),
  deleteMany: write(1),
  findOneAndUpdate: write(2),
  findOneAndReplace: write(2),
  findOneAndDelete: write(1),
  bulkWrite: write(1),
  initializeOrderedBulkOp: { ...write(0), sentBy: 'execute' },
  initializeUnorderedBulkOp: { ...write(0), sentBy: 'execute' },
  aggregate,
  find: { ...read(1), sentBy: 'toArray' },
  findOne: read(1),
  countDocuments: read(1),
  distinct: read(2),
};
const DB_OPERATIONS: Operations = { aggregate, command: { optionsAt: 1, isWrite: isWritingCommand } };
const CLIENT_OPERATIONS: Operations = { bulkWrite: write(1) };

const watchedPrototypes = new WeakSet<object>();

/** Intercepts the copy of the driver that `db` and its `collection` belong to, once. */
export function watchDriver(db: Db, collection: object): void {
  checkInternals('mongodb', collection, ['client'], 'a write without the session is neither fenced nor rolled back');
  watchClass(collection, COLLECTION_OPERATIONS);
  watchClass(db, DB_OPERATIONS);
  watchClass(db.client, CLIENT_OPERATIONS);
}

function watchClass(instance: object, operations: Operations): void {
  const prototype = Object.getPrototypeOf(instance) as object;
  if (watchedPrototypes.has(prototype)) return;
  watchedPrototypes.add(prototype);

  for (const [name, operation] of Object.entries(operations)) {
    addInterceptor(prototype, name, (args, proceed, self) =>
      isInsideRun() ? handleCall(operation, args, proceed, self) : proceed(...args),
    );
  }
}

function handleCall(operation: Operation, args: unknown[], proceed: Method, target: unknown): unknown {
  const options = getFields(args[operation.optionsAt]);
  const isWrite = operation.isWrite(args[0]);

  const send = async (session: unknown, sendNow: () => unknown): Promise<unknown> => {
    if (isWrite) checkWrite(target, session);
    return await sendInSession(session, isWrite, sendNow);
  };

  if (!operation.sentBy) return send(options['session'], () => proceed(...args));

  // A cursor has many methods that start it, so its pipeline is checked now.
  if (operation.sentBy === 'toArray' && isWrite) checkWrite(target, options['session']);
  const unsent = proceed(...args) as object;
  addInterceptor(unsent, operation.sentBy, (laterArgs, sendNow) => {
    const { session } = { ...options, ...getFields(laterArgs[0]) };
    return send(session, () => sendNow(...laterArgs));
  });
  return unsent;
}

function isWritingPipeline(pipeline: unknown): boolean {
  const lastStage = getFields(Array.isArray(pipeline) ? pipeline.at(-1) : undefined);
  return '$out' in lastStage || '$merge' in lastStage;
}

/** The first key of a command is its name. */
function isWritingCommand(command: unknown): boolean {
  const fields = getFields(command);
  const [name = ''] = Object.keys(fields);
  return WRITE_COMMANDS.has(name) || (name === 'aggregate' && isWritingPipeline(fields['pipeline']));
}
