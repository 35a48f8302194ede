// Builds the application of a plan, starts and closes it, and records what its lifecycle hooks saw.
import { once } from 'node:events';
import { type DynamicModule, Global, Inject, Module, type Provider, type Type } from '@nestjs/common';
import { ModuleRef, NestFactory } from '@nestjs/core';
import { Leader, type Lease, Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { LockPrometheusModule } from 'nestjs-locked/prom-client';
import { Registry } from 'prom-client';
import { getResultOrCode, until } from '../../../support/nest/application.js';
import type { ClientPlan, FeaturePlan, GraphPlan } from './generate-graph.js';

type Import = Type | DynamicModule;

export interface HookResult {
  readonly feature: string;
  readonly hook: string;
  /** `measured` if the hook held its lock and the metrics showed it, or else `unmeasured` or an error code. */
  readonly result: unknown;
}

export class GraphRun {
  /** The hooks of all features, the leader's term and the closing of the backend and the client, in their order. */
  readonly events: string[] = [];
  readonly results: HookResult[] = [];
  readonly #registry = new Registry();
  readonly #backend = memory({ singleProcess: true });

  static async of(plan: GraphPlan): Promise<GraphRun> {
    const run = new GraphRun();
    const app = await NestFactory.createApplicationContext(run.#createRoot(plan), {
      logger: false,
      abortOnError: false,
    });
    try {
      await until(() => run.events.includes('leader starts'));
    } finally {
      await app.close();
    }
    return run;
  }

  #createRoot({ features, client, rootImports }: GraphPlan): Import {
    const modules = new Map<string, Import>();
    modules.set('metrics', LockPrometheusModule.forRoot({ registry: this.#registry }));

    if (client) {
      const clientModule = this.#createClientModule(client);
      modules.set('client', clientModule);
      modules.set('locks', this.#borrowClient(client, clientModule));
    } else {
      modules.set('locks', LockModule.forRoot({ backend: this.#backend }));
    }

    for (const feature of features) {
      const imports = feature.imports.map((name) => modules.get(name)!);
      if (feature.importsLockModule) imports.push(LockModule.forRoot({ backend: this.#backend }));
      modules.set(feature.name, createModule(feature, imports, [this.#createService(feature)]));
    }

    const imports = rootImports.map((name) => modules.get(name)!);
    return { module: createClass('Root'), imports, providers: [this.#createLeader()] };
  }

  /** Imitates a backend on the application's client, such as `redis({ client })`. */
  #borrowClient({ isListed, isInjected }: ClientPlan, clientModule: Import): Import {
    const close = () => Promise.resolve(void this.events.push('backend closes'));
    const backend = Object.assign(this.#backend, { ownsConnections: false, close });
    return LockModule.forRootAsync({
      imports: isListed ? [clientModule] : [],
      inject: isInjected ? ['client'] : [],
      useFactory: () => ({ backend }),
    });
  }

  #createClientModule({ isGlobal, hasLockedService, injects }: ClientPlan): Import {
    const client = { onApplicationShutdown: () => this.events.push('client closes') };
    const login = { onModuleInit: () => this.events.push('client logs in') };
    const providers: Provider[] = [
      { provide: 'client', useValue: client },
      { provide: 'login', inject: [...injects], useFactory: () => login },
    ];
    if (hasLockedService) providers.push(Stock);
    return createModule({ name: 'client', isGlobal, isDynamic: false }, [], providers);
  }

  #createLeader(): Type {
    const { events } = this;
    class Feed {
      @Leader('feed')
      async follow({ signal }: Lease): Promise<void> {
        events.push('leader starts');
        if (!signal.aborted) await once(signal, 'abort');
        events.push('leader stops');
      }
    }
    return Feed;
  }

  #createService({ name, lockStyle, injects }: FeaturePlan): Provider {
    const measure = () => this.#measure(name);
    const record = (hook: string, lock: (() => Promise<unknown>) | undefined) => this.#record(name, hook, lock);
    const lockWith = (locks: LockService) => locks.using(name, { label: name }, measure);

    class Hooks {
      lock?(): Promise<unknown>;
      onModuleInit = () => record('onModuleInit', this.lock?.bind(this));
      onApplicationBootstrap = () => record('onApplicationBootstrap', this.lock?.bind(this));
      onModuleDestroy = () => record('onModuleDestroy', this.lock?.bind(this));
      beforeApplicationShutdown = () => record('beforeApplicationShutdown', this.lock?.bind(this));
      onApplicationShutdown = () => record('onApplicationShutdown', this.lock?.bind(this));
    }

    class Decorated extends Hooks {
      @Locked(name, { label: name })
      override async lock(): Promise<unknown> {
        return await measure();
      }
    }

    switch (lockStyle) {
      case 'decorator':
        for (const token of injects) Inject(token)(Decorated.prototype, token);
        return { provide: name, useClass: Decorated };
      case 'factory':
        return { provide: name, inject: [...injects], useFactory: () => new Decorated() };
      case 'service': {
        const useFactory = (locks: LockService) => Object.assign(new Hooks(), { lock: () => lockWith(locks) });
        return { provide: name, inject: [LockService, ...injects], useFactory };
      }
      case 'moduleRef': {
        const useFactory = (moduleRef: ModuleRef) =>
          Object.assign(new Hooks(), { lock: () => lockWith(moduleRef.get(LockService, { strict: false })) });
        return { provide: name, inject: [ModuleRef, ...injects], useFactory };
      }
      case undefined:
        return { provide: name, inject: [...injects], useFactory: () => new Hooks() };
    }
  }

  async #record(feature: string, hook: string, lock: (() => Promise<unknown>) | undefined): Promise<void> {
    this.events.push(`${feature} ${hook}`);
    if (lock) this.results.push({ feature, hook, result: await getResultOrCode(lock) });
  }

  async #measure(label: string): Promise<string> {
    const held = await this.#registry.getSingleMetric('nestjs_locked_held')?.get();
    const isShown = held?.values.some(({ labels, value }) => labels['lock'] === label && value === 1);
    return isShown ? 'measured' : 'unmeasured';
  }
}

class Stock {
  @Locked('stock')
  async count(): Promise<void> {}
}

function createModule(
  { name, isGlobal, isDynamic }: Pick<FeaturePlan, 'name' | 'isGlobal' | 'isDynamic'>,
  imports: Import[],
  providers: Provider[],
): Import {
  const module = createClass(name);
  const metadata = { imports, providers, exports: [name] };
  if (isDynamic) return { module, global: isGlobal, ...metadata };

  Module(metadata)(module);
  if (isGlobal) Global()(module);
  return module;
}

function createClass(name: string): Type {
  @Module({})
  class Generated {}
  return Object.defineProperty(Generated, 'name', { value: name });
}
