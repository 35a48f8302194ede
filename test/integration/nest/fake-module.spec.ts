import { Inject, Injectable, Module, type ModuleMetadata } from '@nestjs/common';
import { Test, type TestingModule, type TestingModuleBuilder } from '@nestjs/testing';
import { currentLease, getLocksToken, InjectLocks, Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { provideFakeLocks } from 'nestjs-locked/testing';

@Injectable()
class Orders {
  constructor(@Inject(LockService) readonly locks: LockService) {}

  @Locked('order')
  pay(): Promise<string> {
    return Promise.resolve(currentLease().key);
  }

  @Locked('report', { backend: 'shared' })
  report(): Promise<string> {
    return Promise.resolve(currentLease().key);
  }
}

@Injectable()
class Reports {
  constructor(@InjectLocks('shared') readonly locks: LockService) {}
}

@Injectable()
class Mailer {
  @Locked('mail')
  send(): Promise<string> {
    return Promise.resolve(currentLease().key);
  }
}

@Module({ providers: [Mailer] })
class MailModule {}

@Module({ imports: [MailModule], providers: [Orders, Reports] })
class ShopModule {}

const compiled: TestingModule[] = [];

async function compile(
  metadata: ModuleMetadata,
  override = (builder: TestingModuleBuilder) => builder,
): Promise<TestingModule> {
  const app = await override(Test.createTestingModule(metadata)).compile();
  compiled.push(app);
  return app;
}

async function callAll(app: TestingModule): Promise<void> {
  await app.get(Orders).pay();
  await app.get(Orders).report();
  await app.get(Mailer).send();
  await app.get(Orders).locks.using('cart', () => undefined);
  await app.get(Reports).locks.using('export', () => undefined);
}

const ALL_KEYS = ['order', 'report', 'mail', 'cart', 'export'];

afterEach(async () => {
  for (const app of compiled.splice(0)) await app.close();
});

describe('fake.module', () => {
  it('is what the error advises if the fake providers do not reach an imported module', async () => {
    await expect(compile({ imports: [MailModule], providers: provideFakeLocks().providers })).rejects.toThrow(
      'provideFakeLocks().module in the imports of a test',
    );

    const app = await compile({ imports: [MailModule, provideFakeLocks().module] });
    expect(await app.get(Mailer).send()).toBe('mail');
  });

  it('gives every backend to imported modules at any depth, and keeps two tests apart', async () => {
    const [first, second] = [provideFakeLocks('shared'), provideFakeLocks('shared')];
    const firstApp = await compile({ imports: [ShopModule, first.module] });
    const secondApp = await compile({ imports: [ShopModule, second.module] });
    await secondApp.init();
    first.timeout('mail');

    await callAll(secondApp);
    await expect(firstApp.get(Mailer).send()).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
    expect([first.keys, second.keys]).toEqual([[], ALL_KEYS]);
  });

  it('works beside the providers of the same fake locks', async () => {
    const fake = provideFakeLocks('shared');
    await callAll(await compile({ imports: [ShopModule, fake.module], providers: fake.providers }));
    expect(fake.keys).toEqual(ALL_KEYS);
  });

  it('refuses to run beside other fake locks', async () => {
    const metadata = { imports: [MailModule, provideFakeLocks().module], providers: provideFakeLocks().providers };
    await expect(compile(metadata)).rejects.toThrow('has another LockService too');
  });

  it.each(['before', 'after'])('refuses to run %s LockModule, until its services are overridden', async (position) => {
    @Module({
      imports: [LockModule.forRoot({ backends: { default: memory(), shared: memory() } }), ShopModule],
    })
    class AppModule {}

    const fake = provideFakeLocks('shared');
    const imports = position === 'before' ? [fake.module, AppModule] : [AppModule, fake.module];
    await expect(compile({ imports })).rejects.toThrow(
      'call overrideProvider(LockService).useValue(fake.locks)' +
        ".overrideProvider(getLocksToken('shared')).useValue(fake.locks.on('shared')) before compile().",
    );

    const app = await compile({ imports }, (builder) =>
      builder
        .overrideProvider(LockService)
        .useValue(fake.locks)
        .overrideProvider(getLocksToken('shared'))
        .useValue(fake.locks.on('shared')),
    );
    await callAll(await app.init());
    expect(fake.keys).toEqual(ALL_KEYS);
  });
});

describe('fake locks without the backend of a method', () => {
  it.each([
    [[], "provideFakeLocks('shared')"],
    [['ledger'], "provideFakeLocks('ledger', 'shared')"],
  ])('with %j advise %s', async (backends, advice) => {
    const report = async (...names: string[]) => {
      const app = await compile({ providers: [Orders, ...provideFakeLocks(...names).providers] });
      return await app.get(Orders).report();
    };

    await expect(report(...backends)).rejects.toThrow(
      `Orders.report is 'shared', but the fake locks have no backend with that name. If your LockModule has one, call ${advice}.`,
    );
    expect(await report(...backends, 'shared')).toBe('report');
  });
});
