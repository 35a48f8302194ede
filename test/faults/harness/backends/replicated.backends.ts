import { listLeftoverKeys } from '../../../support/clients/leftover-keys.js';
import { RedisSentinel } from '../../../support/servers/redis-sentinel.js';
import { ZookeeperEnsemble } from '../../../support/servers/zookeeper-ensemble.js';
import { defineBackend } from './backend-kind.js';
import { withAdmin, listLockNodes } from './zookeeper-nodes.js';

/** A master, its replica, and three Sentinels. */
export const redisSentinelBackend = defineBackend<RedisSentinel>({
  ...{ name: 'redis', leaseMs: 1_000, hasProxy: false, isVariant: true },
  start: () => RedisSentinel.start(),
  url: ({ url }) => url,
  residue: async (sentinel) => await listLeftoverKeys(await sentinel.master()),
  disruptions: {
    F44: async (sentinel) => {
      const { killed } = await sentinel.failOver();
      return async () => {
        await killed.restart('kept');
        await sentinel.untilReady();
      };
    },
  },
});

/** Three servers with a quorum of two. */
export const zookeeperEnsembleBackend = defineBackend<ZookeeperEnsemble>({
  ...{ name: 'zookeeper', leaseMs: 2_000, hasProxy: false, isVariant: true },
  start: () => ZookeeperEnsemble.start({ partitionable: true }),
  url: ({ url }, sessionMs) => `${url}?session=${sessionMs}ms`,
  residue: async (ensemble) => await withAdmin(await ensemble.leader(), listLockNodes),
  disruptions: {
    F44: async (ensemble) => {
      const leader = await ensemble.leader();
      await leader.kill();
      return async () => {
        await leader.restart('kept');
        await ensemble.untilAllServing();
      };
    },
    F45: async (ensemble) => {
      ensemble.isolate(await ensemble.follower());
      return async () => {
        await ensemble.heal();
        await ensemble.untilAllServing();
      };
    },
  },
});
