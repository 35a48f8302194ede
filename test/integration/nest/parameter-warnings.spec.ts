import { jest } from '@jest/globals';
import { Controller, Logger, Param, Post, Res, type Type } from '@nestjs/common';
import { GrpcStreamCall, GrpcStreamMethod } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { Observable, Subject } from 'rxjs';
import { DataSource } from 'typeorm';
import { Locked, LockModule, memory, UseLock } from 'nestjs-locked';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';
import { isNestJs10StartupLine } from '../../support/nestjs-version.js';
import { refusalOf } from '../../support/refusal-of.js';

interface StartupWarning {
  readonly id: string;
  readonly unsafe: boolean;
  readonly message: string;
}

afterEach(() => jest.restoreAllMocks());

/** Starts an application under `strict`, and returns its process warnings, which must also have been logged. */
async function boot(controllers: Type[], allow: string[] = []): Promise<StartupWarning[]> {
  const log = jest.spyOn(Logger.prototype, 'warn').mockImplementation(() => undefined);
  const emit = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const dataSource = new DataSource({ type: 'better-sqlite3', database: ':memory:', driver: sqliteDriver() });
  const imports = [LockModule.forRoot({ backend: memory(), strict: { allow } })];
  const providers = [{ provide: DataSource, useValue: dataSource }];
  const app = await Test.createTestingModule({ imports, controllers, providers }).compile();
  await app.init();
  await app.close();
  const warnings = emit.mock.calls.map(([warning]) => warning as unknown as StartupWarning);
  const logged = log.mock.calls.filter(([line]) => !isNestJs10StartupLine(line));
  expect(logged).toEqual(warnings.map(({ message }) => [message]));
  return warnings.map(({ id, unsafe, message }) => ({ id, unsafe, message }));
}

it('warns at startup about the locked methods that receive an Observable', async () => {
  @Controller()
  class Imports {
    @GrpcStreamMethod()
    @Locked('import')
    async above(_rows: unknown): Promise<void> {}

    @Locked('import')
    @GrpcStreamMethod()
    async below(_rows: unknown): Promise<void> {}

    @Locked('import:<_id>')
    async save(_id: string, _rows: Observable<string>): Promise<void> {}

    @Locked('import')
    async report(_progress: Subject<number>): Promise<void> {}

    @GrpcStreamCall()
    @Locked('import')
    async read(_call: unknown): Promise<void> {}

    @GrpcStreamMethod()
    async unlocked(_rows: Observable<string>): Promise<void> {}
  }

  @Controller()
  @UseLock(() => 'upload')
  class Uploads {
    @GrpcStreamMethod()
    async upload(_rows: Observable<string>): Promise<void> {}

    async helper(_rows: Observable<string>): Promise<void> {}
  }

  expect(await boot([Imports, Uploads])).toEqual([
    {
      id: 'module-observable-argument',
      unsafe: false,
      message: expect.stringMatching(/: Imports\.above, Imports\.below, Imports\.save, Uploads\.upload\. Collect /),
    },
  ]);
});

it('refuses at startup the handlers that have a transaction and send their own response', async () => {
  @Controller()
  class Orders {
    @Post('own/:id')
    @Locked('order:<_id>', { transaction: true })
    async own(@Param('id') _id: string, @Res() _response: unknown): Promise<void> {}

    @Post('passthrough')
    @Locked('order', { transaction: true })
    async passthrough(@Res({ passthrough: true }) _response: unknown): Promise<void> {}

    @Post('returns/:id')
    @Locked('order:<_id>', { transaction: true })
    async returns(@Param('id') _id: string): Promise<void> {}

    @Post('without-transaction')
    @Locked('order')
    async withoutTransaction(@Res() _response: unknown): Promise<void> {}
  }

  @Controller('gifts')
  class Gifts extends Orders {}

  await expect(boot([Orders, Gifts])).rejects.toMatchObject(refusalOf('module-reply-before-commit'));
  expect(await boot([Orders, Gifts], ['module-reply-before-commit'])).toEqual([
    {
      id: 'module-reply-before-commit',
      unsafe: true,
      message: expect.stringMatching(/: Orders\.own, Gifts\.own\. Move @Locked to a service/),
    },
  ]);
});
