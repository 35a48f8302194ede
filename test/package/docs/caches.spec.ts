// Runs the example of "Invalidate a value", with fake locks and a fake transaction.
import { createCache } from 'cache-manager';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { gate } from '../../support/core/fixture.js';
import { readCodeBlocks } from '../../support/manual.js';
import { importExample } from './import-example.js';

it("revoke() discards a running load, even one that waits for its caller's lock", async () => {
  const [code = ''] = await readCodeBlocks('docs/recipes/caches.md', 'Invalidate a value');
  const { RolesService } = await importExample<{ RolesService: new () => { revoke(id: string): Promise<void> } }>({
    'example.ts': `
      import { Inject, Injectable } from '@nestjs/common';
      import { afterCommit, formatKey, Locked, LockService } from 'nestjs-locked';
      class Users {}
      ${code}`,
  });
  const [fake, cache, user, started] = [provideFakeLocks(), createCache(), { role: 'admin' }, gate()];
  const { locks } = fake;
  const users = { update: (_where: object, change: object) => Object.assign(user, change) };
  const roles = bindLocks(Object.assign(new RolesService(), { locks, cache, users }), fake);
  const readRole = () =>
    locks.refresh(cache, 'role:7', { fresh: '1m' }, async () => {
      const { role } = user;
      started.open();
      return await locks.using('team:1', () => role);
    });

  const revocation = locks.using('team:1', () => started.opened.then(() => roles.revoke('7')));
  expect(await Promise.all([readRole(), revocation])).toEqual(['admin', undefined]);
  expect(await readRole()).toBe('guest');
});
