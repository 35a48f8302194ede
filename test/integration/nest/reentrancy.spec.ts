import type { Server } from 'node:http';
import { Controller, Get, type INestApplication, Injectable, Scope } from '@nestjs/common';
import request from 'supertest';
import { currentLease, detached, Locked, LockService } from 'nestjs-locked';
import { getResultOrCode, serve } from '../../support/nest/application.js';

let running = 0;
let maxRunning = 0;

@Injectable()
class Stock {
  @Locked('shop', { wait: 0 })
  async take(): Promise<bigint> {
    maxRunning = Math.max(maxRunning, ++running);
    await Promise.resolve();
    running--;
    return currentLease('shop').token;
  }

  @Locked('shop')
  async takeWithWait(): Promise<bigint> {
    return await this.take();
  }
}

@Injectable({ scope: Scope.REQUEST })
class Orders {
  constructor(
    private readonly stock: Stock,
    private readonly locks: LockService,
  ) {}

  @Locked('shop', { wait: 0 })
  async nested(): Promise<bigint[]> {
    return [currentLease().token, await this.stock.take(), await this.locks.using('shop', ({ token }) => token)];
  }

  @Locked('shop', { wait: 0 })
  async concurrent(): Promise<bigint[]> {
    return [currentLease().token, ...(await Promise.all([1, 2, 3].map(() => this.stock.takeWithWait())))];
  }

  @Locked('shop', { wait: 0 })
  async callDetached(): Promise<unknown> {
    return await detached(() => getResultOrCode(() => this.stock.take()));
  }

  @Locked('shop', { wait: 0 })
  async acquireAgain(): Promise<unknown> {
    return await getResultOrCode(() => this.locks.acquire('shop'));
  }
}

@Controller()
class Shop {
  constructor(private readonly orders: Orders) {}

  @Get('nested')
  async nested(): Promise<number> {
    return new Set(await this.orders.nested()).size;
  }

  @Get('concurrent')
  async concurrent(): Promise<number> {
    return new Set(await this.orders.concurrent()).size;
  }

  @Get('detached')
  callDetached(): Promise<unknown> {
    return this.orders.callDetached();
  }

  @Get('acquire')
  acquireAgain(): Promise<unknown> {
    return this.orders.acquireAgain();
  }
}

describe('two services that lock the same key in one request', () => {
  let app: INestApplication<Server>;
  const get = (path: string) => request(app.getHttpServer()).get(path);

  beforeAll(async () => {
    app = await serve({ controllers: [Shop], providers: [Orders, Stock] });
  });
  afterAll(() => app.close());
  beforeEach(() => {
    maxRunning = 0;
  });
  afterEach(async () => {
    // Reentrant calls must not leave the key locked.
    expect(await app.get(LockService).using('shop', { wait: 0 }, () => 'free')).toBe('free');
  });

  it('share one lease and one token', async () => {
    await get('/nested').expect(200, '1');
  });

  it('run concurrent reentrant calls one at a time', async () => {
    await get('/concurrent').expect(200, '1');
    expect(maxRunning).toBe(1);
  });

  it('do not share the lease with a detached call', async () => {
    await get('/detached').expect(200, 'LOCK_BUSY');
  });

  it('get a usage error instead of a deadlock when they call acquire() for the key', async () => {
    await get('/acquire').expect(200, 'LOCK_USAGE');
  });

  it('do not share the lease of a caller outside the request', async () => {
    await app.get(LockService).using('shop', () => get('/nested').expect(409));
  });
});
