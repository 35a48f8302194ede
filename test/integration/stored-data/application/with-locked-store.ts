import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { LockModule, LockService } from 'nestjs-locked';
import type { LockedStore } from 'nestjs-locked/nestjs-locks';
import { backendFromUrl } from '../../../support/clients/backend-from-url.js';
import { NAMESPACE } from '../scenario.js';

/** Runs `work` with the store for `@nestjs/locks`, in a temporary application. */
export async function withLockedStore<T>(url: string, work: (store: LockedStore) => Promise<T>): Promise<T> {
  const nestjsLocks = await import('nestjs-locked/nestjs-locks');
  const imports = [LockModule.forRoot({ backend: await backendFromUrl(url), namespace: NAMESPACE })];

  @Module({ imports })
  class AppModule {}

  const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error'], abortOnError: false });

  try {
    return await work(new nestjsLocks.LockedStore({ registerSource: () => undefined }, app.get(LockService)));
  } finally {
    await app.close();
  }
}
