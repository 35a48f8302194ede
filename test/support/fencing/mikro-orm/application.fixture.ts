import type { MikroORM } from '@mikro-orm/postgresql';
import { Locked, type LockModuleOptions, memory } from 'nestjs-locked';
import { mikroOrmTransactions } from 'nestjs-locked/fencing';
import { boot } from '../../nest/application.js';

export type Run = <T>(work: () => T | Promise<T>) => Promise<T>;

export interface Application {
  /** Calls `work` in a method with `transaction: true`. */
  readonly run: Run;
  /** Also closes the ORM. */
  close(): Promise<void>;
}

interface Options extends Pick<LockModuleOptions, 'strict'> {
  readonly key?: string;
  readonly reentrant?: boolean;
}

export async function startApplication(
  orm: MikroORM,
  { key = 'key', reentrant = false, strict }: Options,
): Promise<Application> {
  class Service {
    @Locked(key, { transaction: true, reentrant })
    async run<T>(work: () => T | Promise<T>): Promise<T> {
      return await work();
    }
  }
  const app = await boot(
    { providers: [Service] },
    { backend: memory({ singleProcess: true }), strict, transactions: mikroOrmTransactions(orm.em) },
  );
  const service = app.get(Service);
  return {
    run: (work) => service.run(work),
    async close() {
      await app.close();
      await orm.close();
    },
  };
}
