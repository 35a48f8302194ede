import type { ServerAddress } from './server.address.js';

/** What a Sentinel has published about the failover of one master. The addresses are those that the Sentinel uses. */
export type Announcement =
  | { readonly kind: 'down' | 'up' }
  | { readonly kind: 'elected'; readonly master: ServerAddress }
  | { readonly kind: 'switched'; readonly from: ServerAddress; readonly to: ServerAddress }
  | { readonly kind: 'aborted' };

export const ELECTION_CHANNEL = '+elected-leader';
export const SWITCH_CHANNEL = '+switch-master';
/**
 * The leader, which is the Sentinel that carries out the failover, names the new master from this event on. It
 * publishes `+switch-master` only after it has reconfigured the other replicas, which can take seconds.
 */
const PROMOTION_CHANNEL = '+promoted-slave';
/** `-failover-abort-not-elected` is left out, because the Sentinel that won the election goes on. */
const ABORT_CHANNELS = ['-failover-abort-no-good-slave', '-failover-abort-slave-timeout'];

export const FAILOVER_CHANNELS = [SWITCH_CHANNEL, ELECTION_CHANNEL, PROMOTION_CHANNEL, ...ABORT_CHANNELS];

/** @returns `undefined` if the message is not about a failover of this master */
export function parseAnnouncement(masterName: string, channel: string, message: string): Announcement | undefined {
  const words = message.split(' ');
  const getAddressAt = (index: number): ServerAddress => ({ host: words[index] ?? '', port: Number(words[index + 1]) });

  // <name> <old host> <old port> <new host> <new port>
  if (channel === SWITCH_CHANNEL && words[0] === masterName) {
    return { kind: 'switched', from: getAddressAt(1), to: getAddressAt(3) };
  }

  // slave <id> <new host> <new port> @ <name> <old host> <old port>
  if (channel === PROMOTION_CHANNEL && words[5] === masterName) {
    return { kind: 'switched', from: getAddressAt(6), to: getAddressAt(2) };
  }

  // master <name> <host> <port>
  if (channel === '+sdown' && words[0] === 'master' && words[1] === masterName) return { kind: 'down' };
  if (channel === '-sdown' && words[0] === 'master' && words[1] === masterName) return { kind: 'up' };
  if (channel === ELECTION_CHANNEL && words[1] === masterName) return { kind: 'elected', master: getAddressAt(2) };
  if (ABORT_CHANNELS.includes(channel) && words[1] === masterName) return { kind: 'aborted' };
  return undefined;
}
