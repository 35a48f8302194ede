import type { EntityManager, Options } from '@mikro-orm/postgresql';
import { type DynamicModule, Inject, Injectable, Module, Scope, type Type } from '@nestjs/common';
import { ContextIdFactory, LazyModuleLoader, NestFactory } from '@nestjs/core';
import { Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { currentTransaction, fencedTransaction, mikroOrmTransactions } from 'nestjs-locked/fencing';
import { FOLDERS, importDriver, type Version } from '../../../../../support/fencing/mikro-orm/versions.fixture.js';
import { importFrom } from '../../../../../support/fencing/open-client.mjs';
import { defineEntities, INSERT_ROWS, type Wallet } from './wallet.entities.js';

/** How a request gets its own manager. */
export type Setup = 'RequestContext' | 'Scope.REQUEST' | 'useContext: false';
export type Application = Awaited<ReturnType<typeof startApplication>>;

type Core = typeof import('@mikro-orm/core');

interface LockedService<Kept> {
  readonly kept: Kept;
  run<T>(work: () => T | Promise<T>): Promise<T>;
  runWithoutTransaction<T>(work: () => T | Promise<T>): Promise<T>;
}

/** Defines a provider that has one dependency, and a locked method that calls its argument. */
function defineService<Dependency, Kept>(
  token: Type,
  keep: (dependency: Dependency) => Kept,
): Type<LockedService<Kept>> {
  @Injectable()
  class Service {
    readonly kept: Kept;

    constructor(@Inject(token) dependency: Dependency) {
      this.kept = keep(dependency);
    }

    @Locked('key', { transaction: true })
    async run<T>(work: () => T | Promise<T>): Promise<T> {
      return await work();
    }

    @Locked('plain')
    async runWithoutTransaction<T>(work: () => T | Promise<T>): Promise<T> {
      return await work();
    }
  }
  return Service;
}

function createModule(metadata: Omit<DynamicModule, 'module'>): DynamicModule {
  @Module({})
  class TestModule {}
  return { module: TestModule, ...metadata };
}

async function createOrmModule(version: Version, core: Core, setup: Setup, options: Options): Promise<DynamicModule> {
  const scope = setup === 'RequestContext' ? Scope.DEFAULT : Scope.REQUEST;
  const forkOptions = { useContext: setup !== 'useContext: false' };
  if (version !== '6') {
    const { MikroOrmModule } = (await importFrom(FOLDERS[version], '@mikro-orm/nestjs')) as {
      MikroOrmModule: { forRoot(options: object): Promise<DynamicModule> };
    };
    return await MikroOrmModule.forRoot({ ...options, scope, forkOptions, registerRequestContext: false });
  }
  // An imitation, because the NestJS module of MikroORM 6 does not support NestJS 12.
  const created = await core.MikroORM.init(options);
  const useFactory = () => (scope === Scope.DEFAULT ? created.em : created.em.fork(forkOptions));
  const providers = [
    { provide: core.MikroORM, useValue: created },
    { provide: core.EntityManager, scope, useFactory },
  ];
  return createModule({ global: true, providers, exports: providers });
}

export async function startApplication(version: Version, setup: Setup, clientUrl: string) {
  const driver = await importDriver(version);
  const core = (await importFrom(FOLDERS[version], '@mikro-orm/core')) as Core;
  const entities = defineEntities(driver);

  const defineDirect = () => defineService(core.EntityManager, (manager: EntityManager) => manager);
  const Direct = defineDirect();
  const services = {
    Direct,
    Indirect: defineService(Direct, (direct: object) => direct),
    WithRepository: defineService(core.EntityManager, (manager: EntityManager) =>
      manager.getRepository(entities.Wallet),
    ),
    Hidden: defineService(core.EntityManager, () => undefined),
  };
  const FromFactory = defineDirect();
  const factory = {
    provide: 'FromFactory',
    inject: [core.EntityManager],
    useFactory: (manager: EntityManager) => new FromFactory(manager),
  };
  const tokens = { ...services, FromFactory: factory.provide };
  const options = { clientUrl, entities: Object.values(entities), driver: driver.PostgreSqlDriver };
  const imports = [
    await createOrmModule(version, core, setup, options),
    LockModule.forRootAsync({
      inject: [core.MikroORM],
      useFactory: ({ em }: { em: EntityManager }) => ({ backend: memory(), transactions: mikroOrmTransactions(em) }),
    }),
  ];
  const root = createModule({ imports, providers: [...Object.values(services), factory] });
  const app = await NestFactory.createApplicationContext(root, { abortOnError: false, logger: ['error'] });
  const orm = app.get(core.MikroORM);
  const rootManager = orm.em as EntityManager;
  const sql = (text: string) => rootManager.fork().execute<Partial<Wallet>[]>(text);

  async function beginRequest() {
    const contextId = ContextIdFactory.create();
    const service = await app.resolve(Direct, contextId);
    const em = service.kept;
    return {
      ...entities,
      /** The injected manager. */
      em,
      rootManager,
      service,
      currentTransaction,
      sql,
      resolve: (name: keyof typeof tokens) => app.resolve<LockedService<unknown>>(tokens[name], contextId),
      readWallets: async () => (await sql('SELECT balance FROM wallets ORDER BY id')).map(({ balance }) => balance),
      readFirstWallet: async () => (await sql('SELECT balance, version FROM wallets WHERE id = 1'))[0]!,
      runFenced: (manager: EntityManager, work: (tx: EntityManager) => Promise<unknown>) =>
        app.get(LockService).using('key', (lease) => fencedTransaction(mikroOrmTransactions(manager), lease, work)),
      async withdraw() {
        const wallet = await em.findOneOrFail(entities.Wallet, 1);
        wallet.balance -= 30;
        return wallet;
      },
      async loadLazyService() {
        const Lazy = defineDirect();
        const loaded = await app.get(LazyModuleLoader).load(() => createModule({ providers: [Lazy] }));
        return await loaded.resolve(Lazy);
      },
    };
  }

  return {
    /** Inserts two wallets and a payment, and runs `handle` in a new request. */
    async serve(handle: (request: Awaited<ReturnType<typeof beginRequest>>) => Promise<void>): Promise<void> {
      await sql(INSERT_ROWS);
      const request = async () => await handle(await beginRequest());
      await (setup === 'RequestContext' ? driver.RequestContext.create(rootManager, request) : request());
    },
    async close(): Promise<void> {
      await orm.close();
      await app.close();
    },
  };
}
