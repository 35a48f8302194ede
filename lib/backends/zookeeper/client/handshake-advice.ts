/*
 * Explains why a connection ended before the server had confirmed the session.
 *
 * ZooKeeper says little. It sends the same alert for an expired and for an unknown client certificate. It closes the
 * connection without a reply if the port expects the other protocol, and also if it has no quorum.
 */
import { X509Certificate } from 'node:crypto';
import type { ConnectionOptions } from 'node:tls';
import { LockOptionsError } from '../../../core/contract/errors.js';
import type { Server } from './raw-client.js';

type SocketError = NodeJS.ErrnoException | undefined;

const UNKNOWN_CA_CODE = /SELF_SIGNED|^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|^CERT_SIGNATURE_FAILURE$/;
/** Matches the message, because the code is only `EPROTO` if the alert interrupts a write. */
const CERTIFICATE_ALERT = /alert (\w+ )?(certificate|unknown ca)/;
/** A server on Java 25 sends this for a missing client certificate, but also if it shares no cipher with the client. */
const HANDSHAKE_ALERT = /alert handshake failure/;

/** @param error `undefined` if the server closed the connection in an orderly way */
export function explainPlainFailure(error: SocketError): string | undefined {
  if (!isClosedByServer(error)) return undefined;
  return 'A server closed the connection without a reply. If its port is the secure one, add `tls=true` to the URL.';
}

/** Returns `undefined` if the server was not reached, so that TLS played no part. */
export function explainTlsFailure(error: SocketError, server: Server, options: ConnectionOptions): string | undefined {
  if (isUnreached(error)) return undefined;
  const address = `${server.host}:${String(server.port)}`;
  const code = error?.code ?? 'no error code';

  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return `The certificate of ${address} is for another host. Use one of the certificate's names in the URL.`;
  }

  if (code === 'CERT_HAS_EXPIRED') return `The certificate of ${address}, or its CA, has expired. Renew it.`;
  if (code === 'CERT_NOT_YET_VALID') return `The certificate of ${address} is not valid yet. Check the clocks.`;

  if (UNKNOWN_CA_CODE.test(code)) {
    return `The certificate of ${address} is from an unknown CA. Set \`sslrootcert\` or \`tls.ca\` to that CA.`;
  }

  if (CERTIFICATE_ALERT.test(error?.message ?? '')) {
    return `${address} rejected the connection. ${explainClientCertificate(options)}`;
  }

  if (HANDSHAKE_ALERT.test(error?.message ?? '') && !hasClientCertificate(options)) {
    return (
      `${address} rejected the TLS handshake. If it requires a client certificate, set \`sslcert\` and \`sslkey\`, or ` +
      '`tls.cert` and `tls.key`. Otherwise check its TLS versions and ciphers.'
    );
  }

  if (isClosedByServer(error) || code === 'ERR_SSL_WRONG_VERSION_NUMBER') {
    return (
      `${address} ended the TLS connection without a reason. Check that this port is its \`secureClientPort\`. ` +
      (findValidityProblem(options) ?? 'If so, check that the server accepts the client certificate.')
    );
  }

  return `The TLS handshake with ${address} failed (${code}).`;
}

/** For an error that prevented the connection attempt. Node.js quotes an invalid value, so only its code is shown. */
export function explainUnusableOptions(error: unknown): string {
  const reason = error instanceof LockOptionsError ? error.message : (error as NodeJS.ErrnoException).code;
  return `The TLS settings cannot be used: ${String(reason)}`;
}

function explainClientCertificate(options: ConnectionOptions): string {
  if (!hasClientCertificate(options)) {
    return 'It requires a client certificate. Set `sslcert` and `sslkey`, or `tls.cert` and `tls.key`.';
  }

  return (
    findValidityProblem(options) ??
    "Check that the server's trust store has the CA of the client certificate, and that neither has expired."
  );
}

function hasClientCertificate({ cert, pfx, secureContext }: ConnectionOptions): boolean {
  return [cert, pfx, secureContext].some(Boolean);
}

function findValidityProblem({ cert }: ConnectionOptions): string | undefined {
  const [first] = [cert].flat();
  if (!first) return undefined;
  const { validFrom, validTo } = new X509Certificate(first);
  if (Date.parse(validTo) < Date.now()) return `The client certificate expired on ${validTo}. Renew it.`;
  if (Date.parse(validFrom) > Date.now()) return `The client certificate is not valid before ${validFrom}.`;
  return undefined;
}

/** Node.js reports an AggregateError if a host has several addresses, and none accepts the connection. */
function isUnreached(error: SocketError): boolean {
  return error !== undefined && ('errors' in error || ['connect', 'getaddrinfo'].includes(error.syscall ?? ''));
}

function isClosedByServer(error: SocketError): boolean {
  return error === undefined || error.code === 'ECONNRESET' || error.code === 'EPIPE';
}
