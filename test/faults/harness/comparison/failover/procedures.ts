import type { RedisSentinel } from '../../../../support/servers/redis-sentinel.js';
import type { RedisServer } from '../../../../support/servers/redis-server.js';
import { pollUntil } from '../../../../support/timing/poll-until.js';

/** One way to replace the master. */
export interface Procedure {
  readonly name: string;
  run(deployment: RedisSentinel, oldMaster: RedisServer, newMaster: RedisServer): Promise<void>;
}

export const plain: Procedure = {
  name: 'Plain failover',
  run: (deployment, _oldMaster, newMaster) => switchOver(deployment, newMaster),
};

/** The commands of "Stop the writes first" in docs/operations/maintenance.md. */
export const writesPaused: Procedure = {
  name: 'Writes paused first',
  run: (deployment, oldMaster, newMaster) =>
    oldMaster.administer(async (admin) => {
      await admin.call('CLIENT', 'PAUSE', 30_000, 'WRITE');
      await switchOver(deployment, newMaster);
      await admin.call('REPLICAOF', newMaster.host, newMaster.port);
      await admin.call('CLIENT', 'KILL', 'TYPE', 'normal');
      await admin.call('CLIENT', 'UNPAUSE');
    }),
};

export const PROCEDURES: readonly Procedure[] = [plain, writesPaused];

/**
 * The first Sentinel leads the failover. That is the best case for ioredis, which asks the first Sentinel for the
 * master when it reconnects, and could otherwise be sent back to the old one.
 */
async function switchOver(
  { sentinels: [leader, witness], masterName }: RedisSentinel,
  newMaster: RedisServer,
): Promise<void> {
  await leader!.call('SENTINEL', 'FAILOVER', masterName);
  await pollUntil(
    'another Sentinel names the new master',
    async () => (await witness!.masterPort(masterName)) === newMaster.port,
  );
}
