import type { INestApplicationContext, Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { isLockError, LockService } from 'nestjs-locked';
import { DataSource } from 'typeorm';

/**
 * Starts an application in the runner process and pings the lock backend, so that a bad `--lock` fails before any child
 * process starts.
 */
export async function openApp(module: Type): Promise<INestApplicationContext> {
  const app = await NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });

  try {
    await app.get(LockService).ping();
    return app;
  } catch (error) {
    await app.close();
    throw error;
  }
}

/**
 * Like `openApp()`, but also creates the tables, which checks `--database`. A demo uses the application to set up
 * data and to read its results.
 */
export async function openAdminApp(module: Type): Promise<INestApplicationContext> {
  try {
    const app = await openApp(module);
    await app.get(DataSource).synchronize();
    await app.get(DataSource).runMigrations();
    return app;
  } catch (error) {
    if (isLockError(error) || !(error instanceof Error)) throw error;
    throw new Error(`Cannot open the database (--database): ${error.message}`, { cause: error });
  }
}
