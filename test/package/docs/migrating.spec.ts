// Runs the method of "Migrating". redis-migration.slow.spec.ts runs the configurations of that page.
import type { Type } from '@nestjs/common';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { Fixture } from '../../support/core/fixture.js';
import { readCodeBlocks } from '../../support/manual.js';
import { importCode } from './import-example.js';

it("builds murlock's key from the class, the method and the unescaped value", async () => {
  const [, method = ''] = await readCodeBlocks('docs/recipes/migrating.md', 'From murlock');
  const { OrdersService } = await importCode<{ OrdersService: Type<{ update(id: string): Promise<void> }> }>(`
    import { Locked } from 'nestjs-locked';
    const updateTotal = async () => {};
    export class OrdersService { ${method} }`);
  const fake = provideFakeLocks();
  await bindLocks(new OrdersService(), fake).update('eu:7');
  expect(fake.keys).toEqual(['OrdersService:update:eu:7']);
});

it.each([
  ['is still held after 30 lease lengths', {}, true],
  ['expires with maxHold', { maxHold: '30s' }, false],
] as const)('a lease whose release() is missed %s', async (_title, options, isHeld) => {
  const fixture = new Fixture({ warnAfter: false });
  await fixture.locker.acquire('order:7', options);
  await fixture.clock.advance(300_000);
  expect((await fixture.probeToken('order:7')) === undefined).toBe(isHeld);
});
