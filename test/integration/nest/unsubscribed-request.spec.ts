import { once } from 'node:events';
import { get, type Server, type ServerResponse } from 'node:http';
import { Controller, Get, type INestApplication } from '@nestjs/common';
import { defer, lastValueFrom, type Observable } from 'rxjs';
import { Locked, LockService } from 'nestjs-locked';
import { Gate } from '../../support/gate.js';
import { serve } from '../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

/** Imitates a remote call, which unsubscribing does not stop. */
let charge: Gate;

@Controller()
class Orders {
  @Get('returns')
  @Locked('order')
  returns(): Promise<Observable<void>> {
    return Promise.resolve(defer(() => charge.pass()));
  }

  @Get('awaits')
  @Locked('order')
  async awaits(): Promise<void> {
    await lastValueFrom(defer(() => charge.pass()));
  }
}

describe('an HTTP client that disconnects during a remote call', () => {
  let app: INestApplication<Server>;

  beforeEach(async () => {
    charge = new Gate();
    app = await serve({ controllers: [Orders] });
  });
  afterEach(async () => {
    charge.open();
    await app.close();
  });

  async function disconnectDuringCharge(path: string): Promise<void> {
    const received = once(app.getHttpServer(), 'request');
    const request = get(`${await app.getUrl()}/${path}`, { agent: false });
    const hungUp = once(request, 'error');
    const [, response] = (await received) as [unknown, ServerResponse];
    await charge.entered;
    request.destroy();
    await Promise.all([hungUp, once(response, 'close')]);
  }

  it('frees the key of a handler that returns the Observable', async () => {
    await disconnectDuringCharge('returns');
    if (IS_NESTJS_10) {
      // It does not unsubscribe, so the key stays locked until the Observable ends.
      expect(await app.get(LockService).tryAcquire('order')).toBeUndefined();
      charge.open();
    }
    expect(await app.get(LockService).using('order', () => 'taken')).toBe('taken');
  });

  it('leaves the key locked if the handler awaits the Observable', async () => {
    await disconnectDuringCharge('awaits');
    await expect(app.get(LockService).using('order', { wait: 100 }, () => 'taken')).rejects.toMatchObject({
      code: 'LOCK_TIMEOUT',
    });
  });
});
