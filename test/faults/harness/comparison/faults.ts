import { setTimeout as sleep } from 'node:timers/promises';
import type { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import type { Contest } from './contest.js';
import { LEASE_MS, OUTAGE_MS } from './settings.js';

/** The holder that a fault hits, and its lock. */
export interface Target {
  readonly contest: Contest;
  readonly server: RedisServer;
  readonly slot: number;
  readonly proxy: TcpProxy;
  readonly redisKey: string;
  /** Whether the key in Redis still has the value that it had before the fault. */
  readonly ownsKey: () => Promise<boolean>;
}

export interface ComparisonFault {
  readonly name: string;
  readonly description: string;
  /** Whether the holder does not survive the fault. */
  readonly killsHolder?: true;
  /** Injects the fault and ends it. Returns whether it verifiably had its effect on the holder's lock. */
  inject(target: Target): Promise<boolean>;
}

export const noFault: ComparisonFault = {
  name: 'none',
  description: 'no fault; the hold outlasts the lease',
  inject: () => Promise.resolve(true),
};

export const COMPARISON_FAULTS: readonly ComparisonFault[] = [
  noFault,
  {
    name: 'kill',
    description: 'the holder is killed with SIGKILL',
    killsHolder: true,
    async inject(target) {
      target.contest.signal(target.slot, 'SIGKILL');
      const hasExpired = await expiresDuringOutage(target);
      target.contest.startWorker(target.slot);
      return hasExpired;
    },
  },
  { name: 'pause', description: 'the holder is paused (SIGSTOP) until its key has expired', inject: pause },
  {
    name: 'late-write',
    description: 'the same pause, between the check of the lock and the arrival of the write',
    inject: (target) =>
      new Promise((resolve, reject) => {
        // A holder that has stopped sends no more writes.
        const timer = setTimeout(() => resolve(false), LEASE_MS);
        target.contest.beforeNextWrite = () => {
          clearTimeout(timer);
          return pause(target).then(resolve, reject);
        };
      }),
  },
  {
    name: 'blackhole',
    description: 'the holder is partitioned from Redis until its key has expired',
    async inject(target) {
      target.proxy.blackhole('both');
      const hasExpired = await expiresDuringOutage(target);
      await target.proxy.heal();
      return hasExpired;
    },
  },
  {
    name: 'reset',
    description: "the holder's connections are reset; the lock can survive this",
    inject({ proxy }) {
      const openConnections = proxy.acceptedCount - proxy.closedCount;
      proxy.cut();
      return Promise.resolve(openConnections > 0);
    },
  },
  {
    name: 'restart',
    description: 'Redis is killed and restarts with its data; the lock can survive this',
    async inject({ server, ownsKey }) {
      await server.restart('kept');
      return await ownsKey();
    },
  },
  {
    name: 'amnesia',
    description: 'Redis is killed and restarts without its data',
    async inject({ server, ownsKey }) {
      await server.restart('lost');
      return !(await ownsKey());
    },
  },
  {
    name: 'admin-deletes',
    description: "an administrator deletes the holder's key",
    inject: async ({ server, redisKey }) => (await server.administer((admin) => admin.del(redisKey))) === 1,
  },
];

async function pause(target: Target): Promise<boolean> {
  target.contest.signal(target.slot, 'SIGSTOP');
  const hasExpired = await expiresDuringOutage(target);
  target.contest.signal(target.slot, 'SIGCONT');
  return hasExpired;
}

async function expiresDuringOutage({ ownsKey }: Target): Promise<boolean> {
  await sleep(OUTAGE_MS);
  return !(await ownsKey());
}
