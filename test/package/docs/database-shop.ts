import { type INestApplication, Module, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { readCodeBlocks } from '../../support/manual.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';
import { ExampleProject } from './example-project.js';

export const DATABASE_WRITES = 'docs/guides/database-writes.md';

interface Additions {
  readonly providers?: Type[];
  readonly entities?: Type[];
  /** Replaces the page's AppModule. */
  readonly appModule?: Type;
}

/** The application of "Database writes", with its locks in Redis and its data in PostgreSQL. */
export class DatabaseShop {
  readonly #apps: INestApplication[] = [];

  private constructor(
    readonly project: ExampleProject,
    readonly postgres: SqlServer,
    private readonly redis: RedisServer,
  ) {}

  static async create(): Promise<DatabaseShop> {
    const [postgres, redis] = await Promise.all([startPostgres(), startRedis()]);
    process.env['DATABASE_URL'] = postgres.adminUrl;
    process.env['LOCK_URL'] = redis.url;
    const sql = (await readCodeBlocks(DATABASE_WRITES, 'Run the sale')).at(-1) ?? '';
    await postgres.administer((query) => query(sql));
    return new DatabaseShop(await ExampleProject.create(DATABASE_WRITES), postgres, redis);
  }

  /** Starts an instance, and creates the tables of the added entities. */
  async startInstance({ providers = [], entities = [], appModule }: Additions = {}): Promise<INestApplication> {
    const { AppModule } = await this.project.importFile<{ AppModule: Type }>('src/app.module.ts');

    @Module({ imports: [appModule ?? AppModule, TypeOrmModule.forFeature(entities)], providers })
    class RootModule {}

    const app = await NestFactory.create(RootModule, { logger: ['error', 'warn'], abortOnError: false });
    this.#apps.push(app);
    await app.listen(0, '127.0.0.1');
    if (entities.length > 0) await app.get(DataSource).synchronize();
    return app;
  }

  async closeInstances(): Promise<void> {
    await Promise.all(this.#apps.splice(0).map((app) => app.close()));
  }

  async stop(): Promise<void> {
    await Promise.all([this.postgres.stop(), this.redis.stop(), this.project.remove()]);
  }
}
