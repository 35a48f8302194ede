import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Locked, LockModule, type LockModuleOptions, LockUsageError, memory } from 'nestjs-locked';

@Injectable()
class Shop {
  @Locked('order:<order>')
  async pay(order: string, account: string): Promise<string> {
    return await this.charge(account, order);
  }

  @Locked('account:<account>')
  async charge(account: string, _order: string): Promise<string> {
    return account;
  }

  @Locked('account:<account>')
  async close(account: string, order: string): Promise<string> {
    return await this.cancel(order);
  }

  @Locked('order:<order>')
  async cancel(order: string): Promise<string> {
    return order;
  }
}

async function payAndClose(options: LockModuleOptions): Promise<string> {
  const module = await Test.createTestingModule({
    imports: [LockModule.forRoot(options)],
    providers: [Shop],
  }).compile();
  const app = await module.init();
  try {
    const shop = app.get(Shop);
    await shop.pay('1', 'ann');
    return await shop.close('ann', '1');
  } finally {
    await app.close();
  }
}

describe('two locked methods that acquire the same keys in opposite orders', () => {
  const originalLimit = Error.stackTraceLimit;
  beforeAll(() => {
    // Use the default of Node.js. Jest raises the limit.
    Error.stackTraceLimit = 10;
  });
  afterAll(() => {
    Error.stackTraceLimit = originalLimit;
  });

  it('fail with an error that names both key templates and source lines', async () => {
    const result = payAndClose({ backend: memory() });
    await expect(result).rejects.toThrow(LockUsageError);
    expect(Error.stackTraceLimit).toBe(10);
    await expect(result).rejects.toThrow(
      /This call: order:<order> at Shop\.cancel .*lock-order\.spec\.ts:\d+\)\. The earlier call: account:<account> at Shop\.charge .*:\d+\)\.$/,
    );
  });

  it('both succeed when `checkOrder` is false for the module or for the backend', async () => {
    expect(await payAndClose({ backend: memory(), checkOrder: false })).toBe('1');
    expect(await payAndClose({ backends: { default: { backend: memory(), checkOrder: false } } })).toBe('1');
  });
});
