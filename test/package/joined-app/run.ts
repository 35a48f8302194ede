import { Module, type Provider, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { LockModule } from 'nestjs-locked';
import type { AnyTransactionClient } from 'nestjs-locked/fencing';

export const [databaseUrl, redisUrl] = process.argv.slice(2);
export const POOL_OPTIONS = { connectionString: databaseUrl, max: 4, connectionTimeoutMillis: 30_000 };

interface Bank {
  deposit(id: number, amount: number, afterRead?: () => void): Promise<void>;
}

/** Starts the application, makes the deposits that the parent process asks for, and replies with their outcomes. */
export async function run<Client>(
  service: Type<Bank>,
  providers: Provider[],
  client: Type<Client>,
  register: (client: Client) => AnyTransactionClient,
) {
  @Module({ providers, exports: providers })
  class DatabaseModule {}

  const locks = LockModule.forRootAsync({
    imports: [DatabaseModule],
    inject: [client],
    useFactory: (injected: Client) => ({ backend: redisUrl, transactions: register(injected) }),
  });

  @Module({ imports: [DatabaseModule, locks], providers: [service] })
  class AppModule {}

  const bank = (await NestFactory.createApplicationContext(AppModule, { logger: ['error'] })).get(service);
  const pause = () => {
    process.send?.('paused');
    process.kill(process.pid, 'SIGSTOP');
  };
  process.on('message', async ({ ids, amount, pauses }: { ids: number[]; amount: number; pauses?: boolean }) => {
    const calls = ids.map((id) => bank.deposit(id, amount, pauses ? pause : undefined).then(() => 'done', String));
    process.send?.(await Promise.all(calls));
  });
  process.send?.('ready');
}
