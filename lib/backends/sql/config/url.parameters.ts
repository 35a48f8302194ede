import { getEditDistance } from '../../../core/util/edit-distance.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { assertKnownOptions } from '../../../core/contract/option-checks.js';

/** The parameters with which other clients turn TLS on or off. */
const TLS_SWITCH = /^(ssl|tls|useSSL)$/i;
const OFF = /^(false|0|no|off|disabled?)$/i;
/** An unknown name is truncated to this length in the error. */
const MAX_NAME_LENGTH = 50;

/**
 * @throws LockOptionsError for the first unknown parameter of a URL's query, with its likely replacement if there is
 * one
 */
export function assertKnownParameters(query: Readonly<Record<string, string>>, known: readonly string[]): void {
  const unknown = Object.entries(query).find(([name]) => !known.includes(name));
  if (unknown === undefined) return;
  const name = unknown[0].slice(0, MAX_NAME_LENGTH);

  if (TLS_SWITCH.test(name)) {
    // Also on MySQL: `sslmode=require` verifies the certificate, which `ssl-mode=REQUIRED` does not.
    const mode = OFF.test(unknown[1]) ? 'disable' : 'require';
    throw new LockOptionsError(name, `is not supported in the URL. Use \`sslmode=${mode}\` instead.`);
  }

  const nearest = findNearestName(name, known);

  if (nearest !== undefined) {
    throw new LockOptionsError(name, `is not a known URL parameter. Did you mean \`${nearest}\`?`);
  }

  // Without a suggestion, list the valid names.
  assertKnownOptions(query, known);
}

/** Ignores case and separators. Returns `undefined` if more than a third of the name would have to change. */
function findNearestName(name: string, known: readonly string[]): string | undefined {
  const normalise = (text: string): string => text.toLowerCase().replaceAll(/[-_]/g, '');
  const [nearest] = known
    .map((candidate) => ({ candidate, distance: getEditDistance(normalise(name), normalise(candidate)) }))
    .sort((a, b) => a.distance - b.distance);
  return nearest && nearest.distance <= name.length / 3 ? nearest.candidate : undefined;
}
