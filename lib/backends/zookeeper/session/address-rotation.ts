import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

/**
 * Creates the DNS lookup for one host, which puts another of its addresses first on each connection attempt.
 *
 * One name can list the whole ensemble. Node.js tries the next address only if it cannot connect, but a server without a
 * quorum accepts the connection and then closes it.
 */
export function createRotatingLookup(): LookupFunction {
  // A counter would not do: if DNS rotates its answers too, the two rotations can cancel each other out.
  const tried = new Set<string>();

  function putUntriedFirst(addresses: readonly LookupAddress[]): LookupAddress[] {
    if (addresses.every(({ address }) => tried.has(address))) tried.clear();
    return [
      ...addresses.filter(({ address }) => !tried.has(address)),
      ...addresses.filter(({ address }) => tried.has(address)),
    ];
  }

  return (host, options, callback) => {
    dns.lookup(host, { ...options, all: true }, (error, found) => {
      const addresses = error ? [] : putUntriedFirst(found);
      const [first] = addresses;
      if (first) tried.add(first.address);
      // Node.js asks for a single address if `autoSelectFamily` is off.
      if (first && !options.all) callback(null, first.address, first.family);
      else callback(error, addresses);
    });
  };
}
