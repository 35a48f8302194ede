// What the startup does with a subclass that overrides a locked method.

import { jest } from '@jest/globals';
import { Controller, Post, type Provider, type Type } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { Locked, LockService, memory, UseLock } from 'nestjs-locked';
import { captureWarnings } from '../../support/capture-warnings.js';
import { boot, callWhileHeldAndFree, wrapMethod } from '../../support/nest/application.js';

const warnings = captureWarnings();
const REFUSAL = /and run without its lock: \w+\.pay\. .*'module-unlocked-override'/;

async function start(provider: Provider): Promise<void> {
  const app = await boot({ providers: [provider] });
  await app.close();
}

class Orders {
  readonly gateway = { pay: (id: string) => Promise.resolve(id) };

  @Locked('order:<id>', { wait: 0 })
  pay(id: string): Promise<string> {
    return Promise.resolve(id);
  }

  @Locked('order:<id>')
  refund(id: string): Promise<string> {
    return Promise.resolve(id);
  }
}

class Unlocked extends Orders {
  override pay(id: string): Promise<string> {
    return this.gateway.pay(id);
  }
}

describe('an override that certainly skips the lock', () => {
  class Traced extends Orders {
    @wrapMethod
    override pay(id: string): Promise<string> {
      return Promise.resolve(id);
    }
  }
  class Arrow extends Orders {
    override pay = (id: string): Promise<string> => Promise.resolve(id);
  }
  class Inheriting extends Unlocked {}
  class Extending extends Unlocked {
    override pay(id: string): Promise<string> {
      return super.pay(id);
    }
  }

  it.each<[string, Type]>([
    ['a method', Unlocked],
    ['a method with another decorator', Traced],
    ['an arrow function', Arrow],
    ['an inherited override', Inheriting],
    ['an override whose `super` is unlocked', Extending],
  ])('is refused: %s', async (_, type) => {
    await expect(start(type)).rejects.toThrow(REFUSAL);
  });

  it('is told to repeat the decorator, which also locks its own code', async () => {
    await expect(start(Unlocked)).rejects.toThrow("Unlocked.pay. Repeat the base method's @Locked or @UseLock");

    class Corrected extends Orders {
      payments = 0;

      @Locked('order:<id>')
      override async pay(id: string): Promise<string> {
        const { payments } = this;
        await super.pay(id);
        this.payments = payments + 1;
        return id;
      }
    }
    const app = await boot({ providers: [Corrected] });
    const orders = app.get(Corrected);
    await Promise.all([orders.pay('7'), orders.pay('7')]);
    await app.close();
    expect(orders.payments).toBe(2);
  });

  it('causes a warning if its ID is allowed', async () => {
    const strict = { allow: ['module-unlocked-override'] };
    const app = await boot({ providers: [Unlocked] }, { backend: memory(), strict });
    await app.close();
    expect(warnings).toEqual([expect.stringContaining('and run without its lock: Unlocked.pay.')]);
  });
});

describe('an override that keeps the lock', () => {
  class CallsSuper extends Orders {
    override async pay(id: string): Promise<string> {
      return await super.pay(id);
    }
  }
  class Traced extends Orders {
    @wrapMethod
    override pay(id: string): Promise<string> {
      return super.pay(id);
    }
  }
  class LockedAgain extends Unlocked {
    @Locked('order:<id>', { wait: 0 })
    override pay(id: string): Promise<string> {
      return super.pay(id);
    }
  }
  class Bound extends Orders {
    constructor() {
      super();
      const pay = this.pay.bind(this);
      this.pay = (id) => pay(id);
    }
  }
  class Arrow extends Orders {
    override pay = (id: string): Promise<string> => super.pay(id);
  }

  it.each<[string, Type<Orders>]>([
    ['a call of `super`', CallsSuper],
    ['a call of `super` under another decorator', Traced],
    ['its own @Locked, even above an unlocked override', LockedAgain],
    ['a wrapper from the constructor', Bound],
    ['an arrow function that calls `super`', Arrow],
  ])('starts without a warning: %s', async (_, type) => {
    const app = await boot({ providers: [type] });
    const results = await callWhileHeldAndFree(app, 'order:7', () => app.get(type).pay('7'));
    await app.close();
    expect(results).toEqual(['LOCK_BUSY', '7']);
    expect(warnings).toEqual([]);
  });
});

describe('an override that may keep the lock', () => {
  class ThroughHelper extends Orders {
    override pay(id: string): Promise<string> {
      return this.payNow(id);
    }

    payNow(id: string): Promise<string> {
      return super.pay(id);
    }
  }
  class ThroughPrototype extends Orders {
    override pay(id: string): Promise<string> {
      return Orders.prototype.pay.call(this, id);
    }
  }
  class ThroughLockedMethod extends Orders {
    override pay(id: string): Promise<string> {
      return this.refund(id);
    }
  }
  class ThroughService extends Orders {
    locks!: LockService;

    override pay(id: string): Promise<string> {
      return this.locks.using(`order:${id}`, () => id);
    }
  }
  class WithLockHelper extends Orders {
    locks!: LockService;

    withLock(id: string): Promise<string> {
      return this.locks.using(`order:${id}`, () => id);
    }
  }
  class ThroughInheritedHelper extends WithLockHelper {
    override pay(id: string): Promise<string> {
      return this.withLock(id);
    }
  }

  const types = [ThroughHelper, ThroughPrototype, ThroughLockedMethod, ThroughService, ThroughInheritedHelper];
  it.each(types)('only warns: %p', async (type) => {
    await start(type);
    expect(warnings).toEqual([expect.stringContaining(`may run without a lock: ${type.name}.pay.`)]);
  });
});

describe('an inherited method', () => {
  afterEach(() => jest.restoreAllMocks());

  it.each<[string, (prototype: Orders) => unknown]>([
    ['a spy', (prototype) => jest.spyOn(prototype, 'pay')],
    [
      'a tracer',
      (prototype) => {
        const descriptor = Object.getOwnPropertyDescriptor(Orders.prototype, 'pay')!;
        wrapMethod(prototype, 'pay', descriptor);
        Object.defineProperty(prototype, 'pay', descriptor);
      },
    ],
  ])('starts, and stays locked, if %s has wrapped it', async (_, wrap) => {
    class Gifts extends Orders {
      buy(id: string): Promise<string> {
        return this.pay(id);
      }
    }
    wrap(Gifts.prototype);

    const app = await boot({ providers: [Gifts] });
    const results = await callWhileHeldAndFree(app, 'order:7', () => app.get(Gifts).buy('7'));
    await app.close();
    expect(results).toEqual(['LOCK_BUSY', '7']);
  });

  it('starts if a test has mocked it on the instance', async () => {
    const orders = new Orders();
    jest.spyOn(orders, 'pay').mockResolvedValue('mocked');
    await start({ provide: Orders, useValue: orders });
    expect(warnings).toEqual([]);
  });
});

it('only warns about an override that turns a job off', async () => {
  class Report {
    @Cron('0 3 * * *')
    @Locked('report', { once: 'tick' })
    async write(): Promise<void> {}
  }
  class NoReport extends Report {
    override async write(): Promise<void> {}
  }

  await start(NoReport);
  expect(warnings).toEqual([expect.stringContaining('may run without a lock: NoReport.write.')]);
});

describe('an override of a route with @UseLock', () => {
  const useLock = UseLock(() => 'order');

  @Controller()
  class Routes {
    @Post()
    @useLock
    pay(): string {
      return 'paid';
    }
  }

  it('is refused even if it calls `super`, which has no interceptors', async () => {
    @Controller()
    class Gifts extends Routes {
      @Post()
      override pay(): string {
        return super.pay();
      }
    }
    await expect(boot({ controllers: [Gifts] })).rejects.toThrow(REFUSAL);
  });

  it('starts if it repeats @UseLock, or is not a route', async () => {
    @Controller('gifts')
    class Gifts extends Routes {
      @Post()
      @useLock
      override pay(): string {
        return super.pay();
      }
    }
    @Controller('samples')
    class Samples extends Routes {
      override pay(): string {
        return 'free';
      }
    }

    const app = await boot({ controllers: [Gifts, Samples] });
    await app.close();
    expect(warnings).toEqual([]);
  });
});
