import { createPrivateKey, X509Certificate } from 'node:crypto';
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { readUrlTlsFiles, TLS_FILE_PARAMETERS } from '../../core/backend/url-tls-files.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import type { GetTlsOptions } from './client/tls-connection.js';

/** Options of `tls.connect()` that would compete with the servers in the URL. */
const ADDRESS_OPTIONS = ['host', 'port', 'path', 'socket'];

/**
 * Combines the option `tls` with the TLS parameters of the URL. The files are read again for each connection, so a
 * renewed certificate needs no restart.
 *
 * @returns `undefined` if TLS is off
 * @throws LockOptionsError if the settings contradict each other, or Node.js cannot use them
 */
export function parseTls(option: unknown, query = new URLSearchParams()): GetTlsOptions | undefined {
  const overrides = parseOverrides(option);
  if (!usesTls(option, query)) return undefined;

  const getOptions = (): ConnectionOptions => {
    const options = { ...readUrlTlsFiles(query), ...overrides };
    assertUsableIdentity(options);
    assertMatchingKey(options);
    assertUsableCa(options);
    return options;
  };

  // A bad file fails the startup, and not only the first connection.
  getOptions();
  return getOptions;
}

function usesTls(option: unknown, query: URLSearchParams): boolean {
  const values = query.getAll('tls');

  if (values.some((value) => value !== 'true' && value !== 'false')) {
    throw new LockOptionsError('tls', 'must be true or false in the URL.');
  }

  const isOn = Boolean(option) || values.includes('true') || TLS_FILE_PARAMETERS.some((name) => query.has(name));

  if (isOn && (option === false || values.includes('false'))) {
    throw new LockOptionsError('tls', 'is false, but another setting turns TLS on. Remove one of them.');
  }

  return isOn;
}

/** Omits the options that are `undefined`, which would otherwise erase a file of the URL or a default of Node.js. */
function parseOverrides(option: unknown): ConnectionOptions {
  if (option === undefined || typeof option === 'boolean') return {};

  if (typeof option !== 'object' || option === null || Symbol.iterator in option) {
    throw new LockOptionsError('tls', 'must be true, false or the options of tls.connect().');
  }

  const entries = Object.entries(option).filter(([, value]) => value !== undefined);
  const [addressOption] = entries.find(([name]) => ADDRESS_OPTIONS.includes(name)) ?? [];

  if (addressOption !== undefined) {
    throw new LockOptionsError('tls', `must not have \`${addressOption}\`, because the URL names the servers.`);
  }

  return Object.fromEntries(entries);
}

function assertUsableIdentity(options: ConnectionOptions): void {
  try {
    createSecureContext(options);
  } catch (error) {
    // The cause is left out, because Node.js quotes a value of the wrong type, such as a passphrase.
    const { code = 'no error code' } = error as NodeJS.ErrnoException;
    throw new LockOptionsError(
      'tls',
      `has a certificate, a key or a setting that Node.js cannot use (${code}). Check that the key belongs to the ` +
        'certificate, that both are in PEM format, and that an encrypted key has its `tls.passphrase`.',
    );
  }
}

/** Node.js accepts a key of another algorithm than the certificate's, and then presents no certificate. */
function assertMatchingKey({ cert, key, passphrase }: ConnectionOptions): void {
  if (!cert || !key || Array.isArray(cert) || Array.isArray(key)) return;
  if (new X509Certificate(cert).checkPrivateKey(createPrivateKey({ key, passphrase }))) return;
  throw new LockOptionsError('tls', 'has a key that does not belong to the certificate.');
}

/** Node.js ignores a CA that it cannot parse, and would then blame the server's certificate. */
function assertUsableCa({ ca }: ConnectionOptions): void {
  try {
    for (const certificate of [ca ?? []].flat()) new X509Certificate(certificate);
  } catch {
    throw new LockOptionsError(
      'tls',
      'has a CA that is not a certificate. `sslrootcert` takes the path of a PEM file, and `tls.ca` its content.',
    );
  }
}
