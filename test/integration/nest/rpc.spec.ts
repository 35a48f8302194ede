import { jest } from '@jest/globals';
import { Controller, type INestMicroservice, Logger } from '@nestjs/common';
import {
  type ClientProxy,
  ClientProxyFactory,
  EventPattern,
  MessagePattern,
  Payload,
  Transport,
} from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { lastValueFrom } from 'rxjs';
import { currentLease, Locked, LockModule, LockService, memory, UseLock } from 'nestjs-locked';
import { Gate } from '../../support/gate.js';
import { freePorts } from '../../support/free-ports.js';

interface Order {
  readonly sku: string;
}

let gate = new Gate();
let handled: string[] = [];

@Controller()
class Worker {
  @MessagePattern('buy')
  @Locked('sku:<order.sku>', { wait: 0 })
  buy(@Payload() order: Order): Promise<string> {
    return Promise.resolve(currentLease(`sku:${order.sku}`).key);
  }

  @MessagePattern('buy-use-lock')
  @UseLock((context) => `sku:${context.switchToRpc().getData<Order>().sku}`, { wait: 0 })
  buyWithUseLock(): string {
    return currentLease().key;
  }

  @EventPattern('sold')
  @Locked('sku:<order.sku>', { wait: 0, onBusy: 'skip' })
  async sold(@Payload() order: Order): Promise<void> {
    handled.push(order.sku);
    await gate.pass();
  }

  @EventPattern('shipped')
  @Locked('sku:<order.sku>', { wait: 0 })
  shipped(@Payload() order: Order): Promise<void> {
    handled.push(order.sku);
    return Promise.resolve();
  }
}

describe('locks over RPC', () => {
  let service: INestMicroservice;
  let client: ClientProxy;
  let locks: LockService;
  const send = (pattern: string, sku: string) => lastValueFrom(client.send<string, Order>(pattern, { sku }));
  const emit = (pattern: string, sku: string) => lastValueFrom(client.emit(pattern, { sku }), { defaultValue: null });

  beforeAll(async () => {
    const imports = [LockModule.forRoot({ backend: memory() })];
    const module = await Test.createTestingModule({ imports, controllers: [Worker] }).compile();
    const [port = 0] = await freePorts(1);
    const tcp = { transport: Transport.TCP as const, options: { host: '127.0.0.1', port } };
    service = module.createNestMicroservice(tcp);
    await service.listen();
    client = ClientProxyFactory.create({ transport: Transport.TCP, options: { host: '127.0.0.1', port } });
    locks = service.get(LockService);
  });
  afterAll(async () => {
    client.close();
    await service.close();
  });
  beforeEach(() => {
    gate = new Gate();
    handled = [];
  });

  it.each(['buy', 'buy-use-lock'])(
    'locks a message handler, and reports a busy lock in the RPC format: %s',
    async (pattern) => {
      expect(await send(pattern, 'lamp')).toBe('sku:lamp');
      await locks.using('sku:lamp', async () => {
        const message = 'The resource is in use. Try again later.';
        await expect(send(pattern, 'lamp')).rejects.toEqual({ status: 'error', code: 'LOCK_BUSY', message });
      });
    },
  );

  it('lets an event handler skip', async () => {
    await emit('sold', 'lamp');
    await gate.entered;
    expect(await locks.tryAcquire('sku:lamp')).toBeUndefined();
    await emit('sold', 'lamp');
    // Messages on one connection arrive in order, so this reply proves that the server has received the second event.
    await send('buy', 'chair');
    gate.open();
    await locks.using('sku:lamp', () => undefined);
    expect(handled).toEqual(['lamp']);
  });

  it('logs an event that fails on a busy lock, because its sender gets no reply', async () => {
    const log = jest.spyOn(Logger.prototype, 'error');
    const logged = new Promise((resolve) => log.mockImplementation(resolve));
    await locks.using('sku:lamp', async () => {
      await emit('shipped', 'lamp');
      await send('buy', 'chair');
    });
    expect(handled).toEqual([]);
    expect(await logged).toMatch(/1 message dropped.*\(LOCK_BUSY, key "sku:lamp"\)/);
    log.mockRestore();
  });

  it("rejects `onBusy: 'skip'` on a message handler at startup", async () => {
    @Controller()
    class Skips {
      @MessagePattern('buy')
      @Locked('a', { onBusy: 'skip' })
      buy(): Promise<string | undefined> {
        return Promise.resolve('');
      }
    }
    const imports = [LockModule.forRoot({ backend: memory() })];
    const module = await Test.createTestingModule({ imports, controllers: [Skips] }).compile();
    await expect(module.init()).rejects.toThrow(/of Skips.buy must not be 'skip': it is a @MessagePattern handler/);
  });
});
