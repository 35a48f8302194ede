import { cassandra } from 'nestjs-locked/cassandra';
import { Locker } from 'nestjs-locked/core';
import type { AdapterSettings, LockAdapter } from '../../support/adapter.js';
import { createLockerAdapter } from '../../support/locker.adapter.js';

export function open({ url, leaseMs, waitMs, handOver }: AdapterSettings): LockAdapter {
  return createLockerAdapter(new Locker(cassandra({ url }), { lease: leaseMs, wait: waitMs, handOver }));
}
