import { Locker } from 'nestjs-locked/core';
import { typeorm } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { detectEngine } from '../../sql/drivers/database.js';
import type { LockAdapter, AdapterSettings } from '../../support/adapter.js';
import { createLockerAdapter } from '../../support/locker.adapter.js';

export function open({ url, leaseMs, waitMs }: AdapterSettings): LockAdapter {
  const dataSource = new DataSource({ type: detectEngine(url), url });
  return createLockerAdapter(new Locker(typeorm({ dataSource }), { lease: leaseMs, wait: waitMs }));
}
