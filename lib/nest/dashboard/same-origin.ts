/*
 * Protection against cross-site requests. A browser adds the user's cookies or Basic credentials to a request from any
 * site, so passing the guards does not prove that the request came from the dashboard's page. These checks use headers
 * that a page cannot set. They need no session or shared secret, and they also hold if the application enables CORS.
 */

import type { IncomingHttpHeaders } from 'node:http';
import { ForbiddenException, UnsupportedMediaTypeException } from '@nestjs/common';

/** Refuses a request that a page of another origin has made. Clients such as curl send neither header, and pass. */
export function assertSameOrigin(headers: IncomingHttpHeaders): void {
  const site = headers['sec-fetch-site'];

  if (site !== undefined) {
    // `none` means that the user opened the URL directly.
    if (site === 'same-origin' || site === 'none') return;
    throw new ForbiddenException('The dashboard does not accept requests from other sites.');
  }

  // Browsers send `Sec-Fetch-Site` only over HTTPS and to localhost.
  const { origin, host = headers[':authority'] } = headers;
  if (origin === undefined || (URL.canParse(origin) && new URL(origin).host === host)) return;
  throw new ForbiddenException(
    'The dashboard does not accept requests from other sites: the Origin header does not match the Host header. ' +
      'Behind a proxy, use HTTPS or forward the original Host header.',
  );
}

/** An HTML form cannot send JSON, so this also stops forms in browsers that send neither of the headers above. */
export function assertJsonBody(headers: IncomingHttpHeaders): void {
  if (!/^application\/json\s*(;|$)/i.test(headers['content-type'] ?? '')) {
    throw new UnsupportedMediaTypeException('The Content-Type must be application/json.');
  }
}
