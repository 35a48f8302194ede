// A typical CommonJS application on NestJS 11. It is compiled against the types in the tarball.
import 'reflect-metadata';
import { Controller, Get, Injectable, Module, Param } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { currentLease, Locked, LockModule, LockService } from 'nestjs-locked';

@Injectable()
class Checkout {
  constructor(private readonly locks: LockService) {}

  @Locked('order:<id>', { wait: '2s' })
  async pay(id: string): Promise<string> {
    const auditKey = await this.locks.using(`audit:${id}`, (lease) => lease.key);
    return `paid under ${currentLease().key}, audited under ${auditKey}`;
  }
}

/**
 * Never called. If the packed types were incomplete, any duration would compile and the expected error would be
 * missing.
 */
export function withoutUnit(locks: LockService): Promise<unknown> {
  // @ts-expect-error: a duration needs a unit
  return locks.acquire('order:42', { wait: '2' });
}

@Controller()
class Payments {
  constructor(private readonly checkout: Checkout) {}

  @Get('pay/:id')
  @Locked('payment:<id>')
  async pay(@Param('id') id: string): Promise<string> {
    return this.checkout.pay(id);
  }
}

@Module({ imports: [LockModule.forRoot({ backend: 'memory:' })], providers: [Checkout], controllers: [Payments] })
class AppModule {}

async function main(): Promise<void> {
  const app = await NestFactory.create(AppModule, { logger: ['warn', 'error'], abortOnError: false });
  await app.listen(0, '127.0.0.1');
  const response = await fetch(`${await app.getUrl()}/pay/42`);
  console.log(response.status, await response.text());
  await app.close();
}

void main();
