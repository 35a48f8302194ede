import { jest } from '@jest/globals';
import { Controller, Get, Injectable, Logger, Module, type ModuleMetadata, type Type } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { currentLease, Locked, LockModule, type LockModuleOptions, UseLock } from 'nestjs-locked';
import { untilLost } from '../../../support/until-lost.js';

@Injectable()
export class Orders {
  @Locked('order', { preset: 'checkout' })
  async pay(): Promise<string> {
    return 'paid';
  }
}

@Controller()
export class Carts {
  @Get()
  @UseLock(() => 'order', { preset: 'checkout' })
  show(): string {
    return 'cart';
  }
}

@Injectable()
export class HangingJob {
  loss: unknown;

  @Interval(3_600_000)
  @Locked('job', { once: 'tick', preset: 'checkout' })
  async run(): Promise<void> {
    this.loss = await untilLost(currentLease());
  }
}

export const NO_WAIT = { presets: { checkout: { wait: 0 } } };

/** Returns a module with its own import of LockModule. */
export function createFeature(options: LockModuleOptions, metadata: ModuleMetadata = {}) {
  @Module({})
  class FeatureModule {}
  const imports = [LockModule.forRoot({ backend: 'memory:', isGlobal: false, ...options })];
  return { ...metadata, module: FeatureModule as Type, imports };
}

/** Starts applications, closes them after each test, and collects the warnings that they log. */
export function useApplications() {
  const apps: { close(): Promise<void> }[] = [];
  const warnings: unknown[] = [];
  beforeEach(() => {
    warnings.length = 0;
    jest.spyOn(Logger.prototype, 'warn').mockImplementation((message) => void warnings.push(message));
  });
  afterEach(async () => {
    for (const app of apps.splice(0)) await app.close();
    jest.restoreAllMocks();
  });

  async function startModule(metadata: ModuleMetadata) {
    const module = await Test.createTestingModule(metadata).compile();
    const app = module.createNestApplication({ logger: false });
    apps.push(app);
    await app.listen(0, '127.0.0.1');
    return app;
  }

  function start(options: LockModuleOptions, { imports = [], ...metadata }: ModuleMetadata = { providers: [Orders] }) {
    const lockModule = LockModule.forRoot(options.backends ? options : { backend: 'memory:', ...options });
    return startModule({ ...metadata, imports: [lockModule, ...imports] });
  }

  return { start, startModule, warnings };
}
