/** What is known of a value, under a key beside its own: other code reads the value as it is. */
export interface CacheMetadata {
  /** When the value was loaded, in ms since 1970. */
  readonly at?: number | undefined;
  /** The Locker that has written this. */
  readonly by?: string | undefined;
  /** Somebody has begun to load a newer value, and has not ended. */
  readonly isLoading?: boolean | undefined;
  /** The value is `null`, which many caches also answer when they have none. */
  readonly isNull?: boolean | undefined;
}

/** As text, which every cache keeps, and people can read too. */
export function serializeMetadata({ at, by, isLoading, isNull }: CacheMetadata): string {
  const time = at === undefined ? undefined : new Date(at).toISOString();
  return JSON.stringify({ at: time, by, isLoading: isLoading || undefined, isNull: isNull || undefined });
}

/** What nobody of us has written says nothing. */
export function parseMetadata(text: unknown): CacheMetadata {
  if (typeof text !== 'string') return {};
  try {
    const date: unknown = JSON.parse(text);
    if (typeof date !== 'object' || date === null) return {};
    const { at, by, isLoading, isNull } = date as Readonly<Record<string, unknown>>;
    const ms = typeof at === 'string' ? Date.parse(at) : NaN;
    return {
      at: Number.isNaN(ms) ? undefined : ms,
      by: typeof by === 'string' ? by : undefined,
      isLoading: isLoading === true,
      isNull: isNull === true,
    };
  } catch {
    return {};
  }
}
