import { Module } from '@nestjs/common';
import type { DataSource, EntityManager } from 'typeorm';
import { boot } from '../../../../support/nest/application.js';

@Module({})
class DatabaseModule {}

/** Returns a TransactionHost with an imitation of `@nestjs-cls/transactional-adapter-typeorm`. */
export async function createTypeOrmHost(dataSource: DataSource) {
  const { ClsModule } = await import('nestjs-cls');
  const { ClsPluginTransactional, TransactionHost } = await import('@nestjs-cls/transactional');
  const adapter = {
    connectionToken: 'db',
    optionsFactory: () => ({
      wrapWithTransaction: (_: unknown, work: () => Promise<unknown>, setTx: (tx: EntityManager) => void) =>
        dataSource.transaction((manager) => {
          setTx(manager);
          return work();
        }),
      getFallbackInstance: () => dataSource.manager,
    }),
  };
  const database = { module: DatabaseModule, providers: [{ provide: 'db', useValue: dataSource }], exports: ['db'] };
  const plugin = new ClsPluginTransactional({ imports: [database], adapter });
  const app = await boot({ imports: [ClsModule.forRoot({ plugins: [plugin] })] });
  await app.close();
  return app.get(TransactionHost);
}
