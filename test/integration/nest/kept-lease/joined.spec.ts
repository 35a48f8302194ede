// A method that has joined the lease of its caller resolves to an Observable.

import { defer, lastValueFrom } from 'rxjs';
import { detached } from 'nestjs-locked';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { compareLeases, KEY, KEY_SETS, newLeaseWarning, Shop } from './shop.js';

const warnings = captureWarnings();

describe.each(KEY_SETS)('with %s', (_title, keys) => {
  let shop: Shop;
  beforeEach(() => {
    shop = new Shop({}, keys);
  });
  afterEach(() => shop.expectFreeAndClose());

  it('lets no other nested call run between the method and its Observable', async () => {
    const steps: string[] = [];
    const { pay } = shop.define(
      () => {
        steps.push('check');
        return defer(() => Promise.resolve(steps.push('effect')));
      },
      { reentrant: true },
    );
    await shop.locks.using(KEY, () => Promise.all([1, 2].map(async () => await lastValueFrom(await pay()))));
    expect(steps).toEqual(['check', 'effect', 'check', 'effect']);
    expect(warnings).toEqual([]);
  });

  it('passes its Observable through a locked caller', async () => {
    const inner = shop.define(compareLeases);
    for (const key of [KEY, 'order:0'])
      expect(await lastValueFrom(await shop.define(inner.pay, {}, key).pay())).toBe(true);
    expect(warnings).toEqual([]);
  });

  it('warns about a late subscriber inside the holder, because other nested calls can come between', async () => {
    const { pay, name } = shop.define(compareLeases, { reentrant: true });
    const isSameLease = await shop.locks.using([keys].flat(), async () => {
      const observable = await pay();
      await shop.locks.using(KEY, { wait: 0 }, () => undefined);
      return await lastValueFrom(observable);
    });
    expect(isSameLease).toBe(true);
    expect(warnings).toEqual([newLeaseWarning(name)]);
  });

  it('does not pass that lease to a subscriber in detached()', async () => {
    const { pay, name } = shop.define(compareLeases);
    const { subscriber } = await shop.locks.using(KEY, async () => {
      const observable = await pay();
      return { subscriber: detached(() => lastValueFrom(observable)) };
    });
    expect(await subscriber).toBe(false);
    expect(warnings).toEqual([newLeaseWarning(name)]);
  });

  it('does not extend the maxHold of the holder', async () => {
    const { pay } = shop.define(() => shop.sleep(600).then(() => defer(() => shop.sleep(600))));
    const holder = shop.locks.using(KEY, { maxHold: '1s' }, async () => await lastValueFrom(await pay()));
    const outcome = holder.catch((error: unknown) => error);
    await shop.clock.advance(1_200);
    expect(await outcome).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
  });

  it('lets a holder that drops the Observable report a loss', async () => {
    const { pay } = shop.define(() => shop.evict().then(compareLeases));
    const holder = shop.locks.using([keys].flat(), () => pay().then(() => 'dropped'));
    await expect(holder).rejects.toMatchObject({ code: 'LOCK_LOST', completed: true });
  });

  it.each(['returns', 'throws'])('lets a holder that drops the Observable and %s await its release', async (end) => {
    const { pay } = shop.define(compareLeases);
    const holder = shop.locks.using(KEY, async () => {
      await pay();
      if (end === 'throws') throw new Error('Failed.');
    });
    await Promise.allSettled([holder]);
    expect(await shop.backend.inspect?.(KEY)).toEqual([]);
  });
});
