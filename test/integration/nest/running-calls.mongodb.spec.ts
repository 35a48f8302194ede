import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { getConnectionToken, InjectConnection, MongooseModule } from '@nestjs/mongoose';
import type { Connection } from 'mongoose';
import { Locked, Locker, LockModule, LockService } from 'nestjs-locked';
import { mongodb } from 'nestjs-locked/mongodb';
import { isInstalledAtLeast } from '../../support/installed-version.js';
import { startMongodb } from '../../support/servers/mongodb-server.js';
import type { Server } from '../../support/servers/start-server.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

@Injectable()
class Reports {
  constructor(@InjectConnection() private readonly connection: Connection) {}

  @Locked('report')
  async build(): Promise<boolean> {
    await sleep(300);
    return (await this.connection.collection('reports').insertOne({})).acknowledged;
  }
}

describe('an application whose locks use the connection of MongooseModule', () => {
  let server: Server;
  beforeAll(async () => {
    server = await startMongodb();
  }, 600_000);
  afterAll(() => server.stop());

  async function start(position: string) {
    const namespace = randomUUID();
    const locks = LockModule.forRootAsync({
      inject: [getConnectionToken()],
      useFactory: (connection: Connection) => ({
        backend: mongodb({ connection }),
        namespace,
        shutdown: { drain: '3s' },
      }),
    });
    const imports = [locks, MongooseModule.forRoot(server.url)];
    @Module({ imports: position === 'first' ? imports : imports.toReversed(), providers: [Reports] })
    class AppModule {}
    const logs: unknown[] = [];
    const log = (message: unknown) => logs.push(message);
    const logger = { log: () => undefined, warn: log, error: log };
    return {
      app: await NestFactory.createApplicationContext(AppModule, { logger, abortOnError: false }),
      logs,
      namespace,
    };
  }

  it.each(['first', 'last'])(
    'lets a running method write and release, with LockModule imported %s',
    async (position) => {
      const { app, logs, namespace } = await start(position);
      const [isWritten] = await Promise.all([app.get(Reports).build(), app.close()]);
      expect(isWritten).toBe(true);
      expect(logs).toEqual([]);
      const other = new Locker(mongodb({ url: server.url }), { namespace });
      const lease = await other.tryAcquire('report');
      await other.close({ drain: 0 });
      expect(lease).toBeDefined();
    },
  );

  it('warns if the connection has closed before a lease from acquire() is released', async () => {
    const { app, logs } = await start('first');
    await app.get(LockService).acquire('manual');
    await app.close();
    // On these versions, the locks close before the connection, whatever the order of the imports.
    const closesLocksFirst = IS_NESTJS_10 || isInstalledAtLeast('@nestjs/core', '12.8.0');
    if (closesLocksFirst) expect(logs).toEqual([expect.stringContaining('(reason: shutdown)')]);
    else expect(logs).toContainEqual(expect.stringContaining('A lock may stay held until its lease expires'));
  });
});
