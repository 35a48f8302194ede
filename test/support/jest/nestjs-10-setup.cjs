// NestJS 10 logs a warning if it needs 10 ms to serialize a module, which a busy machine can cause in any spec.
const { ModuleTokenFactory } = require('@nestjs/core/injector/module-token-factory');

Object.defineProperty(ModuleTokenFactory.prototype, 'logger', {
  get: () => ({ warn: () => undefined }),
  set() {},
});

// Its gRPC server calls a method that grpc-js has deprecated. See `allow-warnings.ts`.
globalThis.allowedWarnings.push(/^DeprecationWarning Calling start\(\) is no longer necessary/);
