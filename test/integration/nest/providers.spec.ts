import { DiscoveryModule, DiscoveryService } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { LockModule, LockService } from 'nestjs-locked';
import { boot } from '../../support/nest/application.js';

it('gives every singleton of LockModule an instance, whose prototype an explorer can read', async () => {
  const app = await boot({ imports: [DiscoveryModule] });
  const providers = app.get(DiscoveryService).getProviders();
  const empty = providers.filter(
    (provider) => provider.isDependencyTreeStatic() && !provider.isTransient && !provider.instance,
  );
  await app.close();
  expect(empty.map(({ token }) => token)).toEqual([]);
});

it.each([
  ['beside LockModule', [LockModule.forRoot({ backend: 'memory:' })]],
  ['without LockModule', []],
])('says what to write instead of `providers: [LockService]` %s', async (_, imports) => {
  const compiling = Test.createTestingModule({ imports, providers: [LockService] }).compile();
  await expect(compiling).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  await expect(compiling).rejects.toThrow(/Remove LockService from `providers`.*forRoot\(\).*provideFakeLocks\(\)/);
});
