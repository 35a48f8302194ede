export type SqlValue = string | number | boolean | null | readonly (string | number)[];
export type Params<P extends string> = Readonly<Record<P, SqlValue>>;
/** One result row. The type of a value depends on the driver and its settings. */
export type Columns<C extends string> = Readonly<Record<C, unknown>>;

/** A statement with named parameters `P` and named result columns `C`, for drivers that identify both by position. */
export interface Statement<P extends string = string, C extends string = string> {
  readonly text: string;
  readonly columns: readonly C[];
  /** Returns the values in the order of the placeholders in `text`. */
  bind(params: Params<P>): SqlValue[];
  readonly read: (row: readonly unknown[]) => Columns<C>;
  /** Set by {@link asVital}. */
  readonly isVital?: boolean;
}

/**
 * Marks a statement that leases or the health check need. It is still sent when the server is stuck on so many
 * timed-out statements that others are refused (see `pool/abandoned-sessions.ts`).
 */
export function asVital<P extends string, C extends string>(statement: Statement<P, C>): Statement<P, C> {
  return { ...statement, isVital: true };
}

/** Returns the key of a statement that concerns a single key. */
export function findKey(params: Params<string>): string | undefined {
  const { key } = params;
  return typeof key === 'string' ? key : undefined;
}

export type SqlTag = ReturnType<typeof sqlTag>;

/** `:name`, but not PostgreSQL's `::type`. */
const PARAMETER = /(?<!:):(\w+)/g;

/**
 * Makes the template tag that compiles statements for one placeholder style, `$1` or `?`:
 *
 *     sql('key')`SELECT ${{ last: 'last_token' }} FROM locks WHERE name = :key`
 *
 * The arguments declare the parameters. An interpolated object is a select list, and its keys name the first result
 * columns.
 */
export function sqlTag(placeholder: '$' | '?') {
  return <P extends string = never>(...declared: readonly P[]) =>
    <C extends string = never>(
      strings: TemplateStringsArray,
      ...parts: readonly (string | number | Readonly<Record<C, string>>)[]
    ): Statement<P, C> => {
      const columns = Object.keys(parts.find((part) => typeof part === 'object') ?? {}) as C[];
      const texts = parts.map((part) => (typeof part === 'object' ? Object.values(part).join(', ') : part));
      const source = String.raw(strings, ...texts).trim();
      const used: P[] = [];
      const text = source.replace(PARAMETER, (_, name: P) => {
        if (!declared.includes(name)) throw new Error(`The SQL parameter :${name} is not declared.`);
        used.push(name);
        return placeholder === '?' ? '?' : `$${String(declared.indexOf(name) + 1)}`;
      });
      const order = placeholder === '?' ? used : declared;
      return {
        text,
        columns,
        bind: (params) => order.map((name) => params[name]),
        read(row) {
          const named = {} as Record<C, unknown>;
          let index = 0;
          for (const column of columns) named[column] = row[index++];
          return named;
        },
      };
    };
}
