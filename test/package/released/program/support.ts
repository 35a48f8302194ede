import { once } from 'node:events';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { type INestApplicationContext, Module, type ModuleMetadata } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { type Lease, type LockBackend, LockBackendError, LockModule } from 'nestjs-locked';

/** The program's arguments: an empty folder, and the URL of an empty database. */
export const [FOLDER, POSTGRES_URL] = process.argv.slice(2) as [string, string];

export const MEMORY_URL = 'memory:?singleProcess=true';
export const NEST_OPTIONS = { logger: false, abortOnError: false, forceCloseConnections: true } as const;

/** Starts an application with a `LockModule`. Two applications on one database behave like two processes. */
export function startApp(
  options: Parameters<typeof LockModule.forRoot>[0],
  { imports = [], providers = [] }: ModuleMetadata = {},
): Promise<INestApplicationContext> {
  @Module({ imports: [LockModule.forRoot(options), ...imports], providers })
  class AppModule {}

  return NestFactory.createApplicationContext(AppModule, NEST_OPTIONS);
}

/** Imitates a backend during an outage. */
export function createUnavailableBackend(): LockBackend {
  return {
    name: 'unavailable',
    waits: false,
    maxTurns: 1,
    async acquire() {
      throw new LockBackendError('The backend is down.', { outcome: 'not-applied', transient: true });
    },
    abandon: async () => undefined,
    ping: async () => undefined,
  };
}

export async function untilAborted({ signal }: Lease): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}

/** Calls `find` until it returns a value. */
export async function poll<T>(description: string, find: () => Promise<T | undefined> | T | undefined): Promise<T> {
  const deadline = Date.now() + 30_000;
  while (Date.now() < deadline) {
    const found = await find();
    if (found !== undefined) return found;
    await sleep(20);
  }
  throw new Error(`Timed out while waiting for ${description}.`);
}

/** Returns the warnings that `work` causes, instead of printing them. */
export async function collectWarnings(work: () => Promise<void>): Promise<object[]> {
  const warnings: object[] = [];
  const printers = process.listeners('warning');
  process.removeAllListeners('warning');
  process.on('warning', ({ name, id, unsafe }: Error & { id?: string; unsafe?: boolean }) => {
    warnings.push({ name, id, unsafe });
  });

  try {
    await work();
    await setImmediate();
    return warnings;
  } finally {
    process.removeAllListeners('warning');
    for (const printer of printers) process.on('warning', printer);
  }
}
