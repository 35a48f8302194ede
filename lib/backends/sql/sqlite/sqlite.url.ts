import type { LockBackend } from '../../../core/contract/backend.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { decodeUrlPart } from '../../../core/backend/url-parts.js';
import { openSqlite } from './sqlite.options.js';

const FORMS = 'sqlite:./locks.db or sqlite:/absolute/locks.db';

/**
 * Opens `sqlite:./locks.db`, with options of `sqlite()` in its query.
 *
 * @param own further options, which the query goes before
 * @throws LockOptionsError, which never contains the URL: a mistaken one may carry a password
 */
export function openSqliteUrl(url: string, own: object = {}): LockBackend {
  const [, path, query] = /^sqlite:([^?#]*)(?:\?([^#]*))?$/i.exec(url) ?? [];
  if (path === undefined) throw new LockOptionsError('url', `cannot be read. Write ${FORMS}; # is %23.`);
  if (/^\/\/[^/]/.test(path)) throw new LockOptionsError('url', `names a host. Write ${FORMS}.`);
  const given = Object.fromEntries(new URLSearchParams(query));
  return openSqlite({ ...own, ...given, file: decodeUrlPart(path.replace(/^\/\/\//, '/')) });
}
