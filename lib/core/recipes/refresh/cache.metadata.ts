import { ignoreErrors } from '../../util/ignore-errors.js';
import { isObject } from '../../util/is-object.js';

/** Appended to a value's cache key to form the key of its metadata. */
export const METADATA_SUFFIX = '#date';

/**
 * The metadata of a cached value. It has its own cache key, so that other code can read the plain value. It is stored
 * as JSON, so the field names must not change.
 */
export interface CacheMetadata {
  /** When the value was loaded, in ms since the Unix epoch. */
  readonly at?: number | undefined;
  /** The ID of the Locker that wrote the metadata. */
  readonly by?: string | undefined;
  /** The generation of the key when the load began, if it had one. See `cache.invalidation.ts`. */
  readonly generation?: string | undefined;
  /** Whether a load of a newer value has started and not finished. */
  readonly isLoading?: boolean | undefined;
  /** Whether the value is `null`, which many caches also return for a miss. */
  readonly isNull?: boolean | undefined;
}

/** Returns a string, because every cache can store one and people can read it. */
export function serializeMetadata({ at, by, generation, isLoading, isNull }: CacheMetadata): string {
  const time = at === undefined ? undefined : new Date(at).toISOString();
  return JSON.stringify({ at: time, by, generation, isLoading: isLoading || undefined, isNull: isNull || undefined });
}

/** Returns empty metadata for anything that this library did not write. */
export function parseMetadata(text: unknown): CacheMetadata {
  const parsed = typeof text === 'string' && ignoreErrors((): unknown => JSON.parse(text));
  if (!isObject(parsed)) return {};
  const { at, by, generation, isLoading, isNull } = parsed;
  const ms = typeof at === 'string' ? Date.parse(at) : NaN;
  return {
    at: Number.isNaN(ms) ? undefined : ms,
    by: typeof by === 'string' ? by : undefined,
    generation: typeof generation === 'string' ? generation : undefined,
    isLoading: isLoading === true,
    isNull: isNull === true,
  };
}
