import type { RedisOptions } from 'ioredis';
import type { ServerAddress } from './server.address.js';

const DEFAULT_SENTINEL_PORT = 26_379;

/** Returns the Sentinels that the user has named, with the defaults of ioredis. */
export function getConfiguredSentinels({ sentinels }: RedisOptions): ServerAddress[] {
  return (sentinels ?? []).map(({ host = 'localhost', port, family }) => ({
    host,
    port: Number(port) || DEFAULT_SENTINEL_PORT,
    family,
  }));
}

/**
 * Reads the reply to `SENTINEL SENTINELS`, which has a flat list of names and values for each Sentinel. Those that are
 * down are left out, because a Sentinel lists a removed one for ever.
 */
export function parsePeers(reply: unknown): ServerAddress[] {
  return (reply as string[][])
    .map(toFields)
    .filter((fields) => !fields.get('flags')?.split(',').includes('s_down'))
    .map((fields) => ({ host: fields.get('ip') ?? '', port: Number(fields.get('port')) }));
}

function toFields(namesAndValues: readonly string[]): Map<string | undefined, string | undefined> {
  const fields = new Map<string | undefined, string | undefined>();
  for (let i = 0; i < namesAndValues.length; i += 2) fields.set(namesAndValues[i], namesAndValues[i + 1]);
  return fields;
}
