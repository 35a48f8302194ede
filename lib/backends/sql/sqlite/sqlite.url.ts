import type { LockBackend } from '../../../core/contract/backend.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { cleanUrl, decodeUrlPart } from '../../../core/backend/url-parts.js';
import { openSqlite } from './sqlite.options.js';

const SQLITE_URL_FORMS = 'sqlite:./locks.db or sqlite:/absolute/locks.db';

/**
 * Creates a backend from a URL such as `sqlite:./locks.db`. The query string can contain options of `sqlite()`.
 *
 * @param options more options. The query string takes precedence over them
 * @throws LockOptionsError if the URL is invalid. The message omits the URL, which may contain a password by mistake
 */
export function openSqliteUrl(url: string, options: object = {}): LockBackend {
  return openSqlite({ ...options, ...parseSqliteUrl(url) });
}

/** Returns the file, and the options from the query string. */
export function parseSqliteUrl(url: string): { readonly file: string } {
  const [, path, query] = /^sqlite:([^?#]*)(?:\?([^#]*))?$/i.exec(cleanUrl(url)) ?? [];

  if (path === undefined) {
    throw new LockOptionsError('url', `is not a valid SQLite URL. Use ${SQLITE_URL_FORMS}, and encode # as %23.`);
  }

  if (/^\/\/[^/]/.test(path)) {
    throw new LockOptionsError(
      'url',
      `contains a host, but a SQLite URL takes only a file path. Use ${SQLITE_URL_FORMS}.`,
    );
  }

  const queryOptions = Object.fromEntries(new URLSearchParams(query));
  return { ...queryOptions, file: decodeUrlPart(path.replace(/^\/\/\//, '/')) };
}
