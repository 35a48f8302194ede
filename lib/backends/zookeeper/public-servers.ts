import { BlockList, isIP } from 'node:net';
import type { Server } from './client/raw-client.js';

const PRIVATE_ADDRESSES = new BlockList();

for (const [network, prefix] of [
  ['127.0.0.0', 8],
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['169.254.0.0', 16],
  ['100.64.0.0', 10],
] as const) {
  PRIVATE_ADDRESSES.addSubnet(network, prefix, 'ipv4');
}

PRIVATE_ADDRESSES.addAddress('::1', 'ipv6');
PRIVATE_ADDRESSES.addSubnet('fc00::', 7, 'ipv6');
PRIVATE_ADDRESSES.addSubnet('fe80::', 10, 'ipv6');

/** Matches host names that only resolve inside a private network: single labels, and names in a non-public domain. */
const PRIVATE_NAME = /^[^.]+$|\.(localhost|local|internal|lan|home\.arpa|svc|cluster)$/i;

/** Returns the servers whose name or address suggests a public network. Without TLS, these get a warning. */
export function findPublicServers(servers: readonly Server[]): readonly Server[] {
  return servers.filter(({ host }) => {
    const family = isIP(host);
    if (family === 0) return !PRIVATE_NAME.test(host);
    return !PRIVATE_ADDRESSES.check(host, family === 4 ? 'ipv4' : 'ipv6');
  });
}
