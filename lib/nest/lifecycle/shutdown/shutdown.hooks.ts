// The lifecycle hooks that run the first and the last steps of `shutdown.sequence.ts`. They belong to the modules at
// the two ends of NestJS's order: BackgroundTasksModule (`nearest`) and ApplicationLocksModule (`farthest`). NestJS 10
// shuts modules down in the opposite order from later versions, so there the two swap their hooks.

import type { BeforeApplicationShutdown, OnApplicationShutdown, OnModuleDestroy, Provider } from '@nestjs/common';
import { openErrorLog } from '../../errors/lock-error.log.js';
import { ApplicationLocks } from '../application-locks.js';
import { NESTJS } from '../nestjs-version.js';

/** Ends the work under locks before other modules shut down, because that work may depend on those modules. */
class FirstShutdownHooks implements OnModuleDestroy, OnApplicationShutdown {
  constructor(private readonly locks: ApplicationLocks) {}

  async onModuleDestroy(): Promise<void> {
    this.locks.shutdown.stopJobsAndLeaders(await this.locks.lockers.all());
  }

  async onApplicationShutdown(): Promise<void> {
    await this.locks.shutdown.finishEvents();
    await this.locks.shutdown.finishRunningCalls();
  }
}

/** Closes the Lockers after all other modules have shut down, because those modules may need locks until then. */
class LastShutdownHooks implements OnApplicationShutdown {
  // Not a # field: a tracing package can call the hook on a Proxy, and does not see the fields of a base class.
  private readonly closeErrorLog = openErrorLog();

  constructor(protected readonly locks: ApplicationLocks) {}

  async onApplicationShutdown(): Promise<void> {
    await this.locks.shutdown.finishClosing();
    this.closeErrorLog();
  }
}

/**
 * Only for NestJS 10. There, the hook of a LockModule runs before those of the application, which may need their full
 * `wait`. So this last hook limits the waits in its place.
 */
class LastShutdownHooksWithWaitLimit extends LastShutdownHooks implements BeforeApplicationShutdown {
  beforeApplicationShutdown(): void {
    this.locks.shutdown.limitWaits();
  }
}

type HooksClass = new (locks: ApplicationLocks) => object;

/** The hooks of one module: it extends `BaseClass`, and lists `providers`. */
interface ModuleHooks {
  readonly BaseClass: HooksClass;
  readonly providers: readonly Provider[];
}

class WithoutHooks {
  constructor(protected readonly locks: ApplicationLocks) {}
}

/**
 * Puts the hooks on a provider. NestJS calls the hook of a module class after those of its providers, which would leave
 * a leader less time to stop before the next module shuts down.
 */
function asProvider(Hooks: HooksClass): ModuleHooks {
  // A factory, because NestJS 10 refuses a module whose base class has `@Injectable()`.
  const useFactory = (locks: ApplicationLocks): object => new Hooks(locks);
  return { BaseClass: WithoutHooks, providers: [{ provide: Hooks, useFactory, inject: [ApplicationLocks] }] };
}

/**
 * Puts the hooks on the module class, because NestJS 10 discards a module's providers when a lazily loaded module
 * imports it, even if that load then fails.
 */
function asBaseClass(BaseClass: HooksClass): ModuleHooks {
  return { BaseClass, providers: [] };
}

/** The hooks of the modules at both ends of the order. See `module-order.ts`. */
export const SHUTDOWN_HOOKS: Record<'nearest' | 'farthest', ModuleHooks> = NESTJS.shutsDownInReverse
  ? { nearest: asProvider(FirstShutdownHooks), farthest: asProvider(LastShutdownHooks) }
  : { farthest: asBaseClass(FirstShutdownHooks), nearest: asBaseClass(LastShutdownHooksWithWaitLimit) };
