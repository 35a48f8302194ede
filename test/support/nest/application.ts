import type { Server } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import {
  type INestApplication,
  type INestApplicationContext,
  Module,
  type ModuleMetadata,
  type NestApplicationOptions,
  type Type,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { detached, LockModule, type LockModuleOptions, LockService, memory } from 'nestjs-locked';

/** The NestJS hook through which tracing packages wrap every provider. */
type Instrument = NestApplicationOptions['instrument'];

let instrument: Instrument;

/** Makes {@link boot} and {@link serve} use this instrument for the rest of the spec file. */
export function useInstrument(value: Instrument): void {
  instrument = value;
}

/** Returns what the spec's instrument makes of a provider's value, which is the value itself if there is none. */
export function applyInstrument(value: unknown): unknown {
  return instrument ? instrument.instanceDecorator(value) : value;
}

const getContextOptions = (): NestApplicationOptions => ({
  abortOnError: false,
  logger: ['error'],
  ...(instrument && { instrument }),
});

/** Creates a root module that imports LockModule, as an application would. */
function createRootModule({ imports = [], ...metadata }: ModuleMetadata, options: LockModuleOptions): Type {
  @Module({ ...metadata, imports: [LockModule.forRoot(options), ...imports] })
  class AppModule {}
  return AppModule;
}

/** Starts an application context with LockModule. The caller must close it. */
export async function boot(
  metadata: ModuleMetadata,
  options: LockModuleOptions = { backend: memory() },
): Promise<INestApplicationContext> {
  return await NestFactory.createApplicationContext(createRootModule(metadata, options), getContextOptions());
}

/** Starts an HTTP application with LockModule on 127.0.0.1. The caller must close it. */
export async function serve(
  metadata: ModuleMetadata,
  prepare: (app: INestApplication<Server>) => unknown = () => undefined,
): Promise<INestApplication<Server>> {
  const options = { ...getContextOptions(), logger: false as const };
  const app = await NestFactory.create<INestApplication<Server>>(
    createRootModule(metadata, { backend: memory() }),
    options,
  );
  await prepare(app);
  await app.listen(0, '127.0.0.1');
  return app;
}

/** Returns the result of the call. If it throws, returns the error's code, or the error itself if it has no code. */
export async function getResultOrCode(call: () => unknown): Promise<unknown> {
  try {
    return await call();
  } catch (error) {
    return (error as { code?: unknown }).code ?? error;
  }
}

/**
 * Makes the call while another caller holds the key, and again when the key is free. The two results differ only if the
 * call is locked.
 */
export async function callWhileHeldAndFree(
  app: Pick<INestApplicationContext, 'get'>,
  key: string,
  call: () => unknown,
) {
  const held = await app.get(LockService).using(key, () => detached(() => getResultOrCode(call)));
  return [held, await getResultOrCode(call)];
}

/** Polls a condition for which there is no event. Times out, so that a failing test does not keep the process alive. */
export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + 10_000;
  while (!(await condition())) {
    if (performance.now() > deadline) throw new Error(`Timed out waiting for: ${condition.toString()}`);
    await setImmediate();
  }
}

/** A decorator that replaces the method with a wrapper, as the decorators of other packages do. */
export const wrapMethod: MethodDecorator = (_target, _property, descriptor) => {
  const method = descriptor.value as (...args: unknown[]) => unknown;
  descriptor.value = function (this: unknown, ...args: unknown[]): unknown {
    return method.apply(this, args);
  } as never;
};
