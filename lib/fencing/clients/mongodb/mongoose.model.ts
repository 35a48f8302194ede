import { LockUsageError } from '../../../core/contract/errors.js';

/** A Mongoose `Model`, as injected by `@InjectModel()`. */
export interface MongooseModel {
  /** The name of the model, for error messages. */
  readonly modelName: string;
  /** The schema, which must declare the field that stores the fencing token. */
  readonly schema: { path(name: string): unknown };
  /** The Mongoose instance. Its `trusted()` exempts the fencing condition from `sanitizeFilter`. */
  readonly base: { trusted<T>(condition: T): T };
}

interface SchemaPath {
  readonly instance: string;
  readonly options: { readonly immutable?: unknown };
  readonly setters: readonly unknown[];
}

export function isMongooseModel(value: unknown): value is MongooseModel {
  return typeof value === 'function' && 'modelName' in value;
}

/**
 * Returns the token as the type that the model's schema declares for `field`.
 *
 * Mongoose silently removes unknown and immutable fields from an update. The token would then never be stored, and every
 * stale write would pass.
 *
 * @throws LockUsageError unless Mongoose will store the token unchanged
 */
export function toSchemaToken({ modelName, schema }: MongooseModel, field: string, token: bigint): bigint | number {
  const createError = (problem: string): LockUsageError =>
    new LockUsageError(
      `fencedUpdate() stores the fencing token in the field \`${field}\` of the model ${modelName}, ${problem}`,
    );
  const path = schema.path(field) as SchemaPath | undefined;

  if (path?.instance !== 'Number' && path?.instance !== 'BigInt') {
    const found = path ? `which has the type ${path.instance}` : 'which the schema does not declare';
    throw createError(`${found}. Declare it as a Number or a BigInt, or set the \`field\` option.`);
  }

  if (Boolean(path.options.immutable) || path.setters.length > 0) {
    throw createError('which is immutable or has a setter. Remove `immutable` and `set` from the field.');
  }

  if (path.instance === 'BigInt') return token;
  if (token <= Number.MAX_SAFE_INTEGER) return Number(token);
  throw createError(`but the token ${String(token)} is too large for a Number. Declare the field as a BigInt.`);
}
