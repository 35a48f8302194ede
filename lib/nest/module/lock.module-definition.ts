import { ConfigurableModuleBuilder, type DynamicModule, type Provider } from '@nestjs/common';
import { APP_FILTER, APP_INTERCEPTOR, DiscoveryModule, ModuleRef, ModulesContainer } from '@nestjs/core';
import { ApplicationLocks, ApplicationLocksModule } from '../lifecycle/application-locks.module.js';
import { ApplicationWorkModule } from '../lifecycle/application-work.module.js';
import { getLocksToken } from './inject-locks.decorator.js';
import { LockErrorInterceptor } from '../errors/lock-error.interceptor.js';
import { MessageErrorFilter } from '../errors/message-error.filter.js';
import { LockExplorer } from '../lifecycle/lock.explorer.js';
import type { LockModuleExtras, LockModuleOptions } from './lock.options.js';
import { DEFAULT_STORE } from './default-store.js';
import { type Lockers, LockService } from './lock.service.js';
import { LockShutdown } from '../lifecycle/lock.shutdown.js';
import { LOCKERS, openStores } from './lock.stores.js';
import { DataSourceTransactions } from './lock.transactions.js';

const { ConfigurableModuleClass, MODULE_OPTIONS_TOKEN } = new ConfigurableModuleBuilder<LockModuleOptions>({
  moduleName: 'Lock',
})
  .setClassMethodName('forRoot')
  .setFactoryMethodName('createLockOptions')
  .setExtras<LockModuleExtras>({ isGlobal: true, names: undefined }, complete)
  .build();

/** `forRoot` hands over all its options, `forRootAsync` the extras alone: hence `names`. */
function complete(definition: DynamicModule, extras: LockModuleExtras & LockModuleOptions): DynamicModule {
  const names = [...new Set([DEFAULT_STORE, ...(extras.names ?? Object.keys(extras.backends ?? {}))])];
  const lockers: Provider = {
    provide: LOCKERS,
    useFactory: (options: LockModuleOptions, application: ApplicationLocks) =>
      openStores(options, names, application.lockers),
    inject: [MODULE_OPTIONS_TOKEN, ApplicationLocks],
  };
  const transactions: Provider = {
    provide: DataSourceTransactions,
    useFactory: (moduleRef: ModuleRef) => new DataSourceTransactions(moduleRef),
    inject: [ModuleRef],
  };
  const services = names.map((name): Provider => ({
    provide: getLocksToken(name),
    useFactory: (all: Lockers, ours: DataSourceTransactions) => new LockService(all, name, ours),
    inject: [LOCKERS, DataSourceTransactions],
  }));
  const shutdown: Provider = {
    provide: LockShutdown,
    useFactory: (all: Lockers, application: ApplicationLocks, modules: ModulesContainer, options: LockModuleOptions) =>
      new LockShutdown(all, application, modules, options.shutdown),
    inject: [LOCKERS, ApplicationLocks, ModulesContainer, MODULE_OPTIONS_TOKEN],
  };
  // Locks are taken in services too, where nothing of a locked handler is in the way of their errors.
  const errors: Provider[] = [
    { provide: APP_INTERCEPTOR, useFactory: () => new LockErrorInterceptor(true) },
    { provide: APP_FILTER, useClass: MessageErrorFilter },
  ];
  return {
    ...definition,
    global: extras.isGlobal ?? true,
    imports: [...(definition.imports ?? []), DiscoveryModule, ApplicationLocksModule, ApplicationWorkModule],
    providers: [...(definition.providers ?? []), lockers, transactions, ...services, shutdown, ...errors, LockExplorer],
    exports: names.map(getLocksToken),
  };
}

export { ConfigurableModuleClass };
