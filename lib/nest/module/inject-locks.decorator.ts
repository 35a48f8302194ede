import { Inject, type InjectionToken } from '@nestjs/common';
import { DEFAULT_BACKEND } from './default-backend.js';
import { LockService } from './lock.service.js';

/** Injection token of the LockService of one store; that of the default store is the class itself. */
export function getLocksToken(store: string = DEFAULT_BACKEND): InjectionToken<LockService> {
  return store === DEFAULT_BACKEND ? LockService : `LockService '${store}' (LockModule.forRootAsync: list it in names)`;
}

/** `constructor(@InjectLocks('ledger') private readonly ledger: LockService)` */
export function InjectLocks(store: string = DEFAULT_BACKEND): ParameterDecorator & PropertyDecorator {
  return Inject(getLocksToken(store));
}
