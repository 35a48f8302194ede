import { Injectable } from '@nestjs/common';
import { Locked, memory } from 'nestjs-locked';
import { Locker } from 'nestjs-locked/core';
import { defer, lastValueFrom, Observable } from 'rxjs';
import { Gate } from '../../support/gate.js';
import { boot, getResultOrCode } from '../../support/nest/application.js';

it('a shutdown leaves the key of an Observable to expire, because unsubscribing does not stop its promise', async () => {
  const update = new Gate();

  @Injectable()
  class Stock {
    @Locked('stock')
    recount(): Observable<void> {
      return defer(() => update.pass());
    }
  }

  const backend = memory();
  const app = await boot({ providers: [Stock] }, { backend, shutdown: { drain: 0 } });
  const outcome = getResultOrCode(() => lastValueFrom(app.get(Stock).recount()));
  await update.entered;

  await app.close();

  const other = new Locker(backend);
  expect([await outcome, await other.tryAcquire('stock')]).toEqual(['LOCK_LOST', undefined]);
  await other.close();
});
