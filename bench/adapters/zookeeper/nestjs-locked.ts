import { Locker } from 'nestjs-locked/core';
import { zookeeper } from 'nestjs-locked/zookeeper';
import type { LockAdapter, AdapterSettings } from '../../support/adapter.js';
import { createLockerAdapter } from '../../support/locker.adapter.js';

export function open({ url, leaseMs, waitMs, handOver }: AdapterSettings): LockAdapter {
  return createLockerAdapter(
    new Locker(zookeeper({ url, root: '/bench' }), {
      lease: leaseMs,
      wait: waitMs,
      ...(handOver !== undefined && { handOver }),
    }),
  );
}
