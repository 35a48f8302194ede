import type { INestApplicationContext, Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { isLockError, LockService } from 'nestjs-locked';
import { DataSource } from 'typeorm';

/** An application of the runner itself. It asks the lock store before any other process is started: what is wrong shows here. */
export async function openLocks(module: Type): Promise<INestApplicationContext> {
  const app = await NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });
  try {
    await app.get(LockService).ping();
    return app;
  } catch (error) {
    await app.close();
    throw error;
  }
}

/** The back office of a show makes the tables before it, and counts after it. So it finds out about the database, too. */
export async function openOffice(module: Type): Promise<INestApplicationContext> {
  try {
    const office = await openLocks(module);
    await office.get(DataSource).synchronize();
    await office.get(DataSource).runMigrations();
    return office;
  } catch (error) {
    if (isLockError(error) || !(error instanceof Error)) throw error;
    throw new Error(`The database (--database) cannot be opened: ${error.message}`, { cause: error });
  }
}
