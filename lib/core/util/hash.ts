import { createHash } from 'node:crypto';

/**
 * Hashes the UTF-16 encoding, because UTF-8 would map different lone surrogates to the same bytes. Stored keys contain the
 * result, so it must never change.
 */
export function hash(text: string): string {
  return createHash('sha256').update(text, 'utf16le').digest('base64url');
}
