import { LockOptionsError } from '../contract/errors.js';

/* Helpers for parsing backend URLs. The WHATWG `URL` class cannot parse a list of hosts, so some backends split their URLs themselves. */

/** @throws LockOptionsError if the percent-encoding is invalid. The message omits `text`, which may be a password */
export function decodeUrlPart(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (cause) {
    throw new LockOptionsError(
      'url',
      'contains invalid percent-encoding. Write a literal % as %25, including in the password.',
      { cause },
    );
  }
}

/** Parses `host`, `host:port`, `[IPv6]` or `[IPv6]:port`. Returns `undefined` for anything else. */
export function parseHostAndPort(text: string, defaultPort: number): { host: string; port: number } | undefined {
  const { host, port } = /^(?<host>\[[0-9a-f:.]+\]|[^:[\]\s]+)(?::(?<port>\d{1,5}))?$/i.exec(text)?.groups ?? {};
  if (host === undefined || Number(port ?? 1) > 65_535) return undefined;
  return { host: host.replace(/^\[|\]$/g, ''), port: port === undefined ? defaultPort : Number(port) };
}
