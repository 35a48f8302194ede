import { lookup } from 'node:dns/promises';
import { BlockList, isIPv6, type Socket } from 'node:net';
import type { RedisOptions } from 'ioredis';

/** The address of a Redis server or a Sentinel. `host` is an IP address or a host name. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  readonly family?: number | undefined;
}

export function formatAddress({ host, port }: ServerAddress): string {
  return `${host}:${String(port)}`;
}

export function isSameAddress(first: ServerAddress, second: ServerAddress): boolean {
  return first.host === second.host && first.port === second.port;
}

/** Translates an address that a Sentinel has announced to the one that ioredis connects to. */
export function applyNatMap(address: ServerAddress, natMap: RedisOptions['natMap']): ServerAddress {
  const key = formatAddress(address);
  const mapped = typeof natMap === 'function' ? natMap(key) : natMap?.[key];
  // Like ioredis, accept a port that comes from an environment variable as a string.
  return mapped ? { ...mapped, port: Number.parseInt(String(mapped.port), 10) } : address;
}

/** Whether the socket's peer is at this address. Rejects if the host name cannot be resolved. */
export async function isConnectedTo(
  { remoteAddress, remotePort }: Pick<Socket, 'remoteAddress' | 'remotePort'>,
  { host, port }: ServerAddress,
): Promise<boolean> {
  if (remoteAddress === undefined || remotePort !== port) return false;
  // A BlockList compares addresses by value. One IPv6 address has many spellings.
  const hostAddresses = new BlockList();
  for (const { address } of await lookup(host, { all: true })) hostAddresses.addAddress(address, getFamily(address));
  return hostAddresses.check(remoteAddress, getFamily(remoteAddress));
}

function getFamily(ipAddress: string): 'ipv4' | 'ipv6' {
  return isIPv6(ipAddress) ? 'ipv6' : 'ipv4';
}
