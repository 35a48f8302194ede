import { Module, type ModuleMetadata } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';

/** Returns the URL of an application, and the CPU time that its process has used. */
export type ReadStatus = () => Promise<{ readonly url: string; readonly cpuMicros: number }>;

/** Serves an application on Express until the process ends. */
export async function serve(metadata: ModuleMetadata): Promise<ReadStatus> {
  @Module(metadata)
  class AppModule {}

  const app = await NestFactory.create(AppModule, { logger: ['error', 'warn'] });
  await app.listen(0, '127.0.0.1');
  const url = await app.getUrl();

  return () => {
    const { user, system } = process.cpuUsage();
    return Promise.resolve({ url, cpuMicros: user + system });
  };
}
