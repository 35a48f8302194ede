// NestJS 10 logs a warning if it needs 10 ms to serialize a module, which a busy machine can cause in any spec.
const { ModuleTokenFactory } = require('@nestjs/core/injector/module-token-factory');

Object.defineProperty(ModuleTokenFactory.prototype, 'logger', {
  get: () => ({ warn: () => undefined }),
  set: () => undefined,
});
