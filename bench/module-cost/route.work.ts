import { Controller, type DynamicModule, Get, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';

@Controller()
class EmptyController {
  @Get()
  get(): string {
    return '';
  }
}

/**
 * Serves an empty route until the parent disconnects. It sends the parent its URL, and then answers each message with
 * the CPU time of this process, in µs.
 *
 * @param backend the URL for `LockModule`. Without it, the process does not load the package.
 */
export async function serveEmptyRoute({ backend }: { readonly backend?: string }): Promise<string> {
  const imports: DynamicModule[] = [];
  if (backend) {
    const { LockModule } = await import('nestjs-locked');
    imports.push(LockModule.forRoot({ backend }));
  }

  @Module({ imports, controllers: [EmptyController] })
  class AppModule {}

  const app = await NestFactory.create(AppModule, { logger: ['error', 'warn'] });
  await app.listen(0, '127.0.0.1');
  process.on('message', () => {
    const { user, system } = process.cpuUsage();
    process.send?.(user + system);
  });
  return await app.getUrl();
}
