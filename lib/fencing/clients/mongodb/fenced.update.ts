import { types } from 'node:util';
import type { ClientSession, Collection, Document, Filter, UpdateFilter } from 'mongodb';
import { LockOptionsError, LockUsageError } from '../../../core/contract/errors.js';
import { assertKnownOptions } from '../../../core/contract/option-checks.js';
import type { FencingToken } from '../../check/fencing-token.js';
import { getDefaultTokenField, toSingleToken } from '../../check/to-fencing-tokens.js';
import type { MongodbSession } from './database.js';
import { isMongooseModel, type MongooseModel, toSchemaToken } from './mongoose.model.js';
import { rejectStaleToken } from '../../check/stale-token.js';

/** Options of {@link fencedUpdate}. */
export interface FencedUpdateOptions {
  /** The top-level field of the document that stores the fencing token. Defaults to `fence`, or `claimFence` for a claim. */
  readonly field?: string | undefined;
  /** Runs the update in this session, for example as part of a transaction. */
  readonly session?: MongodbSession | undefined;
}

/**
 * Updates one document unless a newer lock holder has already written it. The fencing token is stored in a field of the
 * document and checked by the update itself, so this needs no transaction and works on a standalone server. The lock
 * may come from any backend.
 *
 * Every writer of the document must use `fencedUpdate()` and lock the same key on the same backend. The field stores
 * only the token, not the kind of backend that issued it.
 *
 * The update and its token have the write concern of `collection`. A crash or a failover can undo both, unless it is
 * `majority` on a replica set, or `{ w: 1, journal: true }` on a standalone server.
 *
 * @param collection A collection of the driver, or a Mongoose model whose schema declares the field as a `Number` or a
 * `BigInt`, without `immutable` or a setter.
 * @param lease A lease, a claim, or a token from `parseFencingToken()`. In a call with several keys,
 * pass `currentLease(key)`.
 * @param filter Must match at most one document.
 * @param update Update operators, such as `{ $inc: { remaining: -1 } }`. Upserts and pipelines are not supported.
 * @returns 1 if the document was updated, or 0 if no document matches `filter`
 * @throws StaleTokenError if a newer holder has written the document
 * @throws LockLostError if the lease has been lost
 * @throws LockUsageError if the field cannot store the token, or the write concern is `w: 0`
 */
export function fencedUpdate<Schema extends Document>(
  collection: Collection<Schema>,
  lease: FencingToken,
  filter: Filter<Schema>,
  update: UpdateFilter<Schema>,
  options?: FencedUpdateOptions,
): Promise<number>;
export function fencedUpdate(
  model: MongooseModel,
  lease: FencingToken,
  filter: object,
  update: object,
  options?: FencedUpdateOptions,
): Promise<number>;

export async function fencedUpdate(
  target: Collection | MongooseModel,
  lease: FencingToken,
  filter: Filter<Document>,
  update: UpdateFilter<Document>,
  options: FencedUpdateOptions = {},
): Promise<number> {
  const field = validateArguments(filter, update, options, getDefaultTokenField(lease));
  const fence = toSingleToken(lease);
  const context = { key: fence.storeKey, backend: fence.backend };
  const model = isMongooseModel(target) ? target : undefined;
  const token = model ? toSchemaToken(model, field, fence.token) : fence.token;
  // With `sanitizeFilter`, Mongoose disables every operator that is not marked as trusted.
  const notNewer = model ? model.base.trusted({ $lte: token }) : { $lte: token };
  // An explicit `session: undefined` would stop Mongoose from using the session of the surrounding transaction.
  const session = options.session ? { session: options.session as ClientSession } : {};
  // Mongoose treats a top-level field as part of `$set`, where an old token could replace the new one.
  const changes = Object.fromEntries(Object.entries(toFields(update)).filter(([name]) => name !== field));

  // A model's `updateOne` takes the same arguments as a collection's.
  const { acknowledged, matchedCount } = await (target as Collection).updateOne(
    { ...filter, $and: [...(filter.$and ?? []), { $or: [{ [field]: null }, { [field]: notNewer }] }] },
    { ...changes, $set: { ...toFields(changes['$set']), [field]: token } },
    session,
  );

  if (!acknowledged) {
    const message =
      'fencedUpdate() cannot tell whether the write passed the fencing check, because the write concern is `w: 0`. Use an acknowledged write concern.';
    throw new LockUsageError(message, context);
  }

  // With `promoteValues: false`, the count is an object.
  if (matchedCount > 0) return 1;

  const stored = await readField(target, filter, field, session);
  if (stored === undefined || stored === null) return 0;
  const storedToken = toBigInt(stored);

  if (storedToken === undefined) {
    const message = `The field \`${field}\` of the document does not contain a fencing token. Set the \`field\` option to an unused field.`;
    throw new LockUsageError(message, context);
  }

  // A document with a lower token started to match the filter after the update.
  if (storedToken <= fence.token) return 0;
  throw rejectStaleToken(fence);
}

/** Returns the name of the token field. */
function validateArguments(
  filter: unknown,
  update: unknown,
  options: FencedUpdateOptions,
  defaultField: string,
): string {
  assertKnownOptions(options, ['field', 'session']);
  const { field = defaultField } = options;

  if (typeof field !== 'string' || !/^(?!_id$|__proto__$)[a-z_]\w*$/i.test(field)) {
    throw new LockOptionsError('field', 'must be the name of a top-level field other than `_id`, such as `lockToken`.');
  }

  // Spreading any other filter, such as an ObjectId or `undefined`, could match an arbitrary document.
  if (!isPlainObject(filter)) {
    throw new LockUsageError('The filter of fencedUpdate() must be a plain object, such as `{ _id: id }`.');
  }

  if (!isPlainObject(update)) {
    throw new LockUsageError(
      'The update of fencedUpdate() must be a plain object, such as `{ $set: { remaining: 3 } }`. Pipelines are not supported.',
    );
  }

  return field;
}

/**
 * Returns the fields of an update or of its `$set`, so that the token can be added to them.
 *
 * @throws LockUsageError if the driver or Mongoose would ignore an added field
 */
function toFields(value: unknown): Document {
  const source = Object(value) as Document & { toBSON?: () => Document };
  const fields = typeof source.toBSON === 'function' ? source.toBSON() : source;
  if (types.isMap(fields)) return Object.fromEntries(fields as Map<string, unknown>);
  if (!('$__' in fields) && typeof fields['toBSON'] !== 'function') return fields;
  throw new LockUsageError(
    'fencedUpdate() cannot add the fencing token to a spread Mongoose document. Pass `{ $set: document }`, or spread `document.toObject()`.',
  );
}

/** Reads from the primary, because a secondary may not have the newer token yet. */
async function readField(
  target: Collection | MongooseModel,
  filter: Filter<Document>,
  field: string,
  session: { session?: ClientSession },
): Promise<unknown> {
  const options = { ...session, readPreference: 'primary' } as const;
  const projection = { [field]: 1 };
  const document = isMongooseModel(target)
    ? await (target as unknown as ModelReader).findOne(filter, projection, { ...options, lean: true })
    : await target.findOne(filter, { ...options, projection });
  return document?.[field];
}

interface ModelReader {
  findOne(filter: object, projection: object, options: object): Promise<Document | null>;
}

/** Depending on its options, the driver returns an integer as a number, a bigint or a BSON wrapper such as `Long`. */
function toBigInt(value: unknown): bigint | undefined {
  const isNumeric = typeof value === 'number' || typeof value === 'bigint' || '_bsontype' in Object(value);
  return isNumeric && /^-?\d+$/.test(String(value)) ? BigInt(String(value)) : undefined;
}

/** Also recognises objects from another realm, such as a Jest sandbox. */
function isPlainObject(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
