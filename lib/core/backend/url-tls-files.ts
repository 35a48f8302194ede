import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { LockOptionsError } from '../contract/errors.js';

/** Maps each query parameter to the TLS option that takes its file's content. The names are those of PostgreSQL. */
const OPTIONS_BY_PARAMETER = { sslrootcert: 'ca', sslcert: 'cert', sslkey: 'key' } as const;

export const TLS_FILE_PARAMETERS: readonly string[] = Object.keys(OPTIONS_BY_PARAMETER);

/**
 * Reads the PEM files that the query of a URL names, and returns them as TLS options.
 *
 * @throws LockOptionsError if a file is unreadable or not in PEM format, or if `sslcert` or `sslkey` is set alone
 */
export function readUrlTlsFiles(query: URLSearchParams): ConnectionOptions {
  if (query.has('sslcert') !== query.has('sslkey')) {
    throw new LockOptionsError('url', 'must have both `sslcert` and `sslkey`, or neither. The CA is `sslrootcert`.');
  }

  const files: ConnectionOptions = {};

  for (const [parameter, option] of Object.entries(OPTIONS_BY_PARAMETER)) {
    const path = query.get(parameter);
    if (path !== null) files[option] = readPemFile(parameter, path);
  }

  return files;
}

/** Node.js silently ignores a CA that is not in PEM format, and would then blame the server's certificate. */
function readPemFile(parameter: string, path: string): Buffer {
  const content = readFile(parameter, path);
  if (content.includes('-----BEGIN ')) return content;
  throw new LockOptionsError(parameter, 'must be the path of a file in PEM format, which has a "-----BEGIN" line.');
}

function readFile(parameter: string, path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    // The cause is left out because it contains the path, which could be a secret meant for another parameter.
    const { code } = error as NodeJS.ErrnoException;
    throw new LockOptionsError(parameter, `must be the path of a readable file (${String(code)}).`);
  }
}
