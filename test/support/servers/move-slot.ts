import type { Redis } from 'ioredis';
import { ADMIN, type RedisServer } from './redis-server.js';

/** The sorted keys of a half-migrated slot: those at the new master, and those left at the old one. */
export interface HalfMigratedSlot {
  readonly moved: readonly string[];
  readonly left: readonly string[];
}

const MIGRATE_TIMEOUT_MS = 5_000;

/**
 * Moves a slot and its keys to another master, as redis-cli does: marks the slot on both nodes, migrates the keys, and
 * announces the new owner to all nodes. With an odd number of keys the larger half moves first, so a single key is
 * already at the new master during `onHalfway`.
 * @param onHalfway called when half of the keys have moved. The migration completes even if it throws.
 */
export async function moveSlot(
  nodes: readonly RedisServer[],
  slot: number,
  from: RedisServer,
  to: RedisServer,
  onHalfway?: (half: HalfMigratedSlot) => Promise<void>,
): Promise<void> {
  await from.administer((source) =>
    to.administer(async (target) => {
      const newOwner = await getNodeId(target);
      await target.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', await getNodeId(source));
      await source.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', newOwner);
      try {
        const keys = (await getKeysInSlot(source, slot)).sort();
        const moved = keys.splice(0, Math.ceil(keys.length / 2));
        await migrate(source, to, moved);
        await onHalfway?.({ moved, left: keys });
      } finally {
        await migrate(source, to, await getKeysInSlot(source, slot));
        // Update the new owner first. If the old owner came first, no node would serve the slot in between.
        const others = nodes.filter((node) => node !== from && node !== to);
        for (const node of [to, from, ...others]) {
          await node.administer((redis) => redis.call('CLUSTER', 'SETSLOT', slot, 'NODE', newOwner));
        }
      }
    }),
  );
}

async function getNodeId(redis: Redis): Promise<string> {
  return (await redis.call('CLUSTER', 'MYID')) as string;
}

async function getKeysInSlot(redis: Redis, slot: number): Promise<string[]> {
  const count = await redis.cluster('COUNTKEYSINSLOT', slot);
  return redis.cluster('GETKEYSINSLOT', slot, count);
}

async function migrate(source: Redis, to: RedisServer, keys: readonly string[]): Promise<void> {
  if (keys.length === 0) return;
  const credentials = ['AUTH2', ADMIN.username, ADMIN.password];
  await source.call('MIGRATE', to.host, to.port, '', 0, MIGRATE_TIMEOUT_MS, ...credentials, 'KEYS', ...keys);
}
