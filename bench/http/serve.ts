import { Module, type ModuleMetadata } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';

/**
 * Serves an application on Express until the parent disconnects, and answers each of the parent's messages with the CPU
 * time of this process, in µs.
 *
 * @returns the URL of the application
 */
export async function serve(metadata: ModuleMetadata): Promise<string> {
  @Module(metadata)
  class AppModule {}

  const app = await NestFactory.create(AppModule, { logger: ['error', 'warn'] });
  await app.listen(0, '127.0.0.1');
  process.on('message', () => {
    const { user, system } = process.cpuUsage();
    process.send?.(user + system);
  });
  return await app.getUrl();
}
